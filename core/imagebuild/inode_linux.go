package imagebuild

import (
	"io/fs"
	"syscall"
	"time"
)

// inodeTime returns when the content or the attributes of a file last changed.
func inodeTime(info fs.FileInfo) time.Time {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return time.Time{}
	}
	return time.Unix(stat.Ctim.Unix())
}
