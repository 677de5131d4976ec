package validate

import (
	"cmp"
	"os"
	"os/user"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// unreadable returns the agent's user, who owns its data directory, and the files that this user cannot open. It
// returns none unless it runs as root and that is another user.
func unreadable(dataDir string, files []string) (name string, denied []string) {
	info, err := os.Stat(dataDir)
	if err != nil || os.Geteuid() != 0 {
		return "", nil
	}
	owner := info.Sys().(*syscall.Stat_t)
	name, gid, groups := strconv.Itoa(int(owner.Uid)), int(owner.Gid), []int{}
	if u, err := user.LookupId(name); err == nil {
		ids, _ := u.GroupIds() // the primary group is the least
		for _, text := range append([]string{u.Gid}, ids...) {
			id, _ := strconv.Atoi(text)
			groups = append(groups, id)
		}
		name, gid = u.Username, groups[0]
	}
	result := make(chan []string)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine, and its rights with it
		var list []string
		if cmp.Or(unix.Setgroups(groups), unix.Setfsgid(gid), unix.Setfsuid(int(owner.Uid))) == nil {
			for _, path := range files {
				if f, err := os.Open(path); os.IsPermission(err) {
					list = append(list, path)
				} else if err == nil {
					_ = f.Close() // nothing was written
				}
			}
		}
		result <- list
	}()
	return name, <-result
}
