//go:build !linux

package holdfast

func systemClock() func() instant { return portableNow }
