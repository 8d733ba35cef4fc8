//go:build unix

package holdfast

import (
	"errors"
	"os"
	"syscall"
)

// checkWriters rejects a file whose contents another user may have chosen.
func checkWriters(info os.FileInfo) error {
	if info.Mode()&0o002 != 0 {
		return errors.New("all users may write the file")
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Uid != 0 && int(stat.Uid) != os.Geteuid() {
		return errors.New("the file belongs to another user")
	}
	return nil
}
