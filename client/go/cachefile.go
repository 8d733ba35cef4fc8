package holdfast

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// The file docs/internals/formats/resolver.md specifies the format of cache files.

const maxCacheBytes = 256 << 20

var (
	errNotRegular    = errors.New("the path is not a regular file")
	errCacheTooLarge = errors.New("the file is larger than 256 MiB")
)

func cacheHeader(body []byte) string { return fmt.Sprintf("holdfast-cache 1 %x", sha256.Sum256(body)) }

// isSpecialFile reports whether the path is a pipe, a device or a directory, which the client must leave alone.
func isSpecialFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// readCacheFile returns the verified contents after the header.
func readCacheFile(path string) ([]byte, error) {
	if isSpecialFile(path) {
		return nil, errNotRegular
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if err := checkWriters(info); err != nil {
		return nil, err
	}
	if info.Size() > maxCacheBytes {
		return nil, errCacheTooLarge
	}
	contents := make([]byte, info.Size())
	if _, err := io.ReadFull(file, contents); err != nil {
		return nil, err
	}
	header, body, _ := bytes.Cut(contents, []byte("\n"))
	if string(header) != cacheHeader(body) {
		return nil, errors.New("the file is damaged or has another format")
	}
	return body, nil
}

// writeCacheFile replaces the file atomically with a file of mode 0600.
func writeCacheFile(path string, body []byte) (err error) {
	if isSpecialFile(path) {
		return errNotRegular
	}
	contents := append([]byte(cacheHeader(body)+"\n"), body...)
	if len(contents) > maxCacheBytes {
		return errCacheTooLarge
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".holdfast-*.tmp")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			file.Close()
			os.Remove(file.Name())
		}
	}()
	if _, err := file.Write(contents); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

func removeCacheFile(path string) error {
	if isSpecialFile(path) {
		return nil
	}
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
