//go:build !unix

package holdfast

import "os"

// checkWriters accepts every file, because the mode does not describe the permissions on these systems.
func checkWriters(os.FileInfo) error { return nil }
