package endpoint

import "golang.org/x/sys/unix"

func deliveryAt(fd int) Delivery {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	switch {
	case err != nil:
		return Delivered
	case info.Retransmits > 0 && info.Last_ack_recv >= info.Last_data_sent: // both are ages
		return Unacknowledged
	case info.Probes > 1 && info.Notsent_bytes > 0: // the last probe for room may still be on its way
		return Unacknowledged
	case info.Unacked > 0, info.Notsent_bytes > 0:
		return Underway
	}
	return Delivered
}
