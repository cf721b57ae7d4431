// Package localfile reads the files that users name, within a size limit, and decrypts those named *.age in memory.
package localfile

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// MaxSize is the limit for compose files and env files.
const MaxSize = 1 << 20

// These errors omit the path, which callers show as the user wrote it.
var (
	ErrTooLarge = errors.New("more than 1 MiB")
	ErrMissing  = errors.New("no such file")
)

// Read reads a regular file of at most so many bytes. Others may never end,
// or never begin.
func Read(name string, most int64) ([]byte, error) {
	if err := Check(name, most); err != nil {
		return nil, err
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(content)) > most {
		err = fmt.Errorf("more than %d bytes", most)
	}
	return content, err
}

// Check fails unless name is a regular file within the size limit, or the null device.
func Check(name string, most int64) error {
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return ErrMissing
	case err != nil:
		return bare(err)
	case info.IsDir():
		return errors.New("is a directory, not a file")
	case !info.Mode().IsRegular() && name != os.DevNull:
		return errors.New("not a regular file")
	case info.Size() > most && most == MaxSize:
		return ErrTooLarge
	case info.Size() > most:
		return fmt.Errorf("file is %d bytes; the maximum is %d", info.Size(), most)
	}
	return nil
}

// bare is an error of the file system without the path, which the message has.
func bare(err error) error {
	if p, ok := errors.AsType[*os.PathError](err); ok {
		return p.Err
	}
	return err
}
