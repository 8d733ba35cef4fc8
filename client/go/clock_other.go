//go:build !linux

package holdfast

func systemClock() realClock { return portableNow }
