package localfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// CheckReplace refuses an output path that holds anything but an empty file, as from mktemp, or an earlier file of
// the same kind. isKind is called only for a regular file.
func CheckReplace(path, kind string, isKind func(path string) bool) error {
	entry, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("cannot write %s: %w", path, err)
	case entry.Mode().IsRegular() && entry.Size() == 0:
		return nil
	}
	if target, err := os.Stat(path); err != nil || !target.Mode().IsRegular() {
		return fmt.Errorf("cannot write %s: it is not a regular file; specify another path", path)
	}
	if !isKind(path) {
		return fmt.Errorf("%s already exists and is not a %s: specify another path", path, kind)
	}
	return nil
}
