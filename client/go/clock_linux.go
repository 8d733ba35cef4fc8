package holdfast

import (
	"syscall"
	"time"
	"unsafe"
)

// systemClock returns CLOCK_BOOTTIME, which runs during suspend, unless a sandbox denies that clock.
func systemClock() realClock {
	if _, ok := bootTime(); !ok {
		return portableNow
	}
	return func() instant {
		elapsed, _ := bootTime()
		return instant{steady: elapsed}
	}
}

func bootTime() (time.Duration, bool) {
	const clockBoottime = 7
	var t syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&t)),
		0)
	return time.Duration(t.Nano()), errno == 0
}
