package process

import (
	"fmt"
	"os"
	"sync"

	"github.com/shirou/gopsutil/v4/mem"
)

// Resident returns the bytes of this process that are in RAM. Only Linux tells.
func Resident() (bytes int64, ok bool) {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0, false
	}
	var size, pages int64
	_, err = fmt.Sscan(string(text), &size, &pages)
	return pages * int64(os.Getpagesize()), err == nil
}

// SystemMemory returns the bytes of the machine's RAM.
func SystemMemory() (bytes int64, ok bool) { return systemMemory() }

var systemMemory = sync.OnceValues(func() (int64, bool) {
	m, err := mem.VirtualMemory()
	if err != nil {
		return 0, false
	}
	return int64(m.Total), true
})
