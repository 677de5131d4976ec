package membudget

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
)

const (
	// program is the memory outside of Go's count: the binary's code, and the kernel's part of connections.
	program = 24 << 20
	// leastGarbage is the room that the collector needs above the live objects, or a quarter of them if that is more.
	leastGarbage = 32 << 20
)

// IsShort reports whether the process could be killed for its memory before the next garbage collection.
func IsShort() bool {
	m := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
	}
	metrics.Read(m)
	overhead := m[1].Value.Uint64() - m[2].Value.Uint64() - m[3].Value.Uint64() - m[4].Value.Uint64() // such as stacks
	return isShort(memory.Load(), int64(m[0].Value.Uint64()), int64(overhead))
}

func isShort(all, live, overhead int64) bool {
	return all > 0 && program+overhead+live+max(live/4, leastGarbage) > all-all/32
}

// CollectIfFull waits for a garbage collection if the process is about to be killed for its memory. A listener calls it,
// since clients can fill buffers faster than a collection that shares the CPU with them finds the shortage.
func CollectIfFull() {
	m := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(m)
	used := int64(m[0].Value.Uint64() - m[1].Value.Uint64() - m[2].Value.Uint64())
	if all := memory.Load(); all > 0 && program+used > all-all/8 {
		runtime.GC()
	}
}

// Watch calls onShortage after each garbage collection that finds memory short, one call at a time. stop waits for
// the last one. An idle process collects nothing, so this costs it nothing.
func Watch(onShortage func()) (stop func()) {
	w := &watcher{onShortage: onShortage}
	w.awaitCollection()
	return func() {
		w.calling.Lock()
		defer w.calling.Unlock()
		w.isStopped.Store(true)
	}
}

type watcher struct {
	onShortage func()
	calling    sync.Mutex
	isStopped  atomic.Bool
}

// awaitCollection has collected called after the next collection, by the end of an object that nobody uses.
func (w *watcher) awaitCollection() { runtime.AddCleanup(new([64]byte), (*watcher).collected, w) }

func (w *watcher) collected() {
	if w.isStopped.Load() {
		return
	}
	w.awaitCollection()
	if IsShort() && w.calling.TryLock() {
		go func() { // other cleanups wait for this one
			defer w.calling.Unlock()
			if !w.isStopped.Load() {
				w.onShortage()
			}
		}()
	}
}
