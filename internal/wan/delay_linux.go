package wan

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// queueLength is how many delayed packets one link holds. Further ones are lost.
const queueLength = 8192

// packet waits in the queue of a link with a delay.
type packet struct {
	data []byte
	due  time.Time
}

// deliver writes each packet to a device when it is due, until the queue is closed. It keeps their
// order, because TCP sends packets again that others have overtaken.
//
// It waits for a timerfd, because Go's timers are up to a millisecond late in an idle process.
func deliver(queue <-chan packet, to *os.File) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		panic(fmt.Errorf("create the timer of a link: %w", err))
	}
	timer := os.NewFile(uintptr(fd), "timer")
	defer func() { _ = timer.Close() }() // it holds no data
	var expirations [8]byte
	for p := range queue {
		if wait := time.Until(p.due); wait > 0 {
			err := unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}, nil)
			if err == nil {
				_, err = timer.Read(expirations[:])
			}
			if err != nil {
				panic(fmt.Errorf("wait for the timer of a link: %w", err))
			}
		}
		_, _ = to.Write(p.data) // if the device is full or closed, the packet is lost
	}
}
