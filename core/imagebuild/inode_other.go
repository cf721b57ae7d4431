//go:build !linux && !darwin

package imagebuild

import (
	"io/fs"
	"time"
)

// inodeTime returns the zero time, because fs.FileInfo does not have it on this system.
func inodeTime(fs.FileInfo) time.Time { return time.Time{} }
