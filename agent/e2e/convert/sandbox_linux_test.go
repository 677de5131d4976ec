package convert

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"runtime"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const sandboxProgram = "/rig/rondel"

var (
	machineAddr = netip.MustParseAddr("198.18.255.1")
	gatewayAddr = netip.MustParseAddr("198.18.255.2")
	strangers   = netip.MustParsePrefix("198.19.0.0/16")
)

// enterSandbox gives this process, which has its own namespaces, a root directory in memory. The
// system's programs and /etc show through overlays, so no write reaches the machine.
func enterSandbox(dir, program string) error {
	if os.Getpid() != 1 {
		return errors.New("the sandbox needs its own namespaces")
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=256m"); err != nil {
		return err
	}
	root := dir + "/root"
	if err := makeDirs(root+"/rig", root+"/proc", root+"/dev", root+"/tmp", root+"/run", root+"/var/log/nginx", root+"/var/lib/nginx"); err != nil {
		return err
	}
	for _, name := range []string{"/usr", "/etc", "/lib", "/lib64"} {
		if err := overlay(name, root+name, dir+"/layers"+name); err != nil {
			return fmt.Errorf("overlay of %s: %w", name, err)
		}
	}
	err := errors.Join(
		bindReadOnly(program, root+sandboxProgram),
		bindReadOnly("/dev/null", root+"/dev/null"),
		os.Symlink("null", root+"/dev/stdout"),
		os.Symlink("null", root+"/dev/stderr"),
		os.Symlink("../run", root+"/var/run"),
		unix.Mount("proc", root+"/proc", "proc", unix.MS_RDONLY, ""),
	)
	if err != nil {
		return err
	}
	if err := errors.Join(unix.Chroot(root), os.Chdir("/")); err != nil {
		return err
	}
	for _, name := range []string{"/etc/nginx/sites-enabled", "/etc/nginx/conf.d", "/etc/nginx/modules-enabled", nginxPrefix + "/html"} {
		err = errors.Join(err, os.RemoveAll(name), makeDirs(name))
	}
	return err
}

func makeDirs(names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.MkdirAll(name, 0o755))
	}
	return err
}

func overlay(lower, at, layers string) error {
	if _, err := os.Stat(lower); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if link, err := os.Readlink(lower); err == nil {
		return os.Symlink(link, at)
	}
	if err := makeDirs(at, layers+"/upper", layers+"/work"); err != nil {
		return err
	}
	return unix.Mount("overlay", at, "overlay", 0, fmt.Sprintf("lowerdir=%s,upperdir=%[2]s/upper,workdir=%[2]s/work", lower, layers))
}

func bindReadOnly(file, at string) error {
	return errors.Join(os.WriteFile(at, nil, 0o600), unix.Mount(file, at, "", unix.MS_BIND, ""),
		unix.Mount("", at, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""))
}

// outside is a second network namespace, and the only one that the sandbox can reach. It has the
// clients, and the upstreams on other hosts, whose ports may equal those of the server.
type outside chan func()

func newOutside() (outside, error) {
	machine, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	o := make(outside)
	go func() {
		runtime.LockOSThread()
		for f := range o {
			f()
		}
	}()
	err = o.do(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return err
		}
		cable := &netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "eth0"}, PeerName: "eth0", PeerNamespace: netlink.NsFd(machine.Fd())}
		return errors.Join(netlink.LinkAdd(cable), connect(gatewayAddr, machineAddr), claim(strangers))
	})
	return o, errors.Join(err, machine.Close(), connect(machineAddr, gatewayAddr))
}

// do calls f in the namespace. Sockets that it opens stay there.
func (o outside) do(f func() error) error {
	done := make(chan error)
	o <- func() { done <- f() }
	return <-done
}

// beside calls f in the namespace that has an address, after it has claimed the address.
func (o outside) beside(addr netip.Addr, f func() error) error {
	if addr.IsLoopback() || addr.Is6() {
		return errors.Join(claimAddr(addr), f())
	}
	return o.do(func() error { return errors.Join(claimAddr(addr), f()) })
}

// connect sets up the links of the current namespace.
func connect(own, gateway netip.Addr) error {
	cable, err := netlink.LinkByName("eth0")
	if err != nil {
		return err
	}
	return errors.Join(
		netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}),
		netlink.AddrAdd(cable, &netlink.Addr{IPNet: ipNet(netip.PrefixFrom(own, 30))}),
		netlink.LinkSetUp(cable),
		netlink.RouteAdd(&netlink.Route{LinkIndex: cable.Attrs().Index, Gw: gateway.AsSlice()}),
	)
}

const loopbackIndex = 1

// claim makes the IPv4 addresses of a network local in the current namespace.
func claim(network netip.Prefix) error {
	return netlink.RouteReplace(&netlink.Route{
		LinkIndex: loopbackIndex, Dst: ipNet(network), Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST,
	})
}

// claimAddr makes an address local in the current namespace.
func claimAddr(addr netip.Addr) error {
	if addr.IsLoopback() || addr.IsUnspecified() || strangers.Contains(addr) {
		return nil
	}
	loopback := &netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo", Index: loopbackIndex}}
	return netlink.AddrReplace(loopback, &netlink.Addr{IPNet: ipNet(netip.PrefixFrom(addr, addr.BitLen())), Flags: unix.IFA_F_NODAD})
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}
