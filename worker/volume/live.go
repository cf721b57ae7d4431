package volume

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"shoal/internal/apierr"
)

// exitIncomplete means that restic has stored a snapshot without some files.
const exitIncomplete = 3

// surveyLive measures a directory that is in use. It refuses the files of a database, whose copies would not match each other.
func surveyLive(ctx context.Context, dir string) (size usage, _ error) {
	var database string
	err := walk(ctx, dir, func(e *treeEntry) {
		size.add(e)
		if database == "" && isDatabaseFile(e) {
			database = e.name
		}
	})
	if err == nil && database != "" {
		err = apierr.Precondition("no snapshot is possible, and the file %q belongs to a database, which cannot be backed up without one; "+
			"free as much space as the volume uses, and let only one node write to it", database)
	}
	return size, err
}

// isDatabaseFile recognizes common database servers and embedded stores by a name, and SQLite by its header.
func isDatabaseFile(e *treeEntry) bool {
	const sqliteHeader, sqlitePage = "SQLite format 3\x00", 512
	if !e.is(unix.S_IFREG) {
		return false
	}
	names := []string{"PG_VERSION", "ibdata1", "WiredTiger", "data.mdb", "appendonly.aof", "appendonly.aof.manifest"}
	if slices.Contains(names, e.name) || strings.HasPrefix(e.name, "MANIFEST-0") { // of LevelDB and RocksDB
		return true
	}
	if e.Size == 0 || e.Size%sqlitePage != 0 {
		return false
	}
	fd, err := unix.Openat(e.parent.fd, e.name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return false // it was removed or replaced; restic reports any other cause
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	header := make([]byte, len(sqliteHeader))
	_, err = unix.Read(fd, header)
	return err == nil && string(header) == sqliteHeader
}

// runLive runs restic backup in a private mount of its directory that follows no symbolic links. A container
// could otherwise swap a directory for one while restic reads it, and have the host's files backed up as its own.
func runLive(c *command) error {
	tree, err := unix.OpenTree(unix.AT_FDCWD, c.Dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_RECURSIVE)
	if err == nil {
		defer unix.Close(tree) //nolint:errcheck // nothing was written
		err = unix.MountSetattr(tree, "", unix.AT_EMPTY_PATH|unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_NOSYMFOLLOW})
	}
	if err != nil {
		return apierr.Precondition("no snapshot is possible, and a backup without one needs Linux 5.14 (%v); free as much space as the volume uses", err)
	}
	c.Dir = fmt.Sprint("/proc/self/fd/", tree)
	var failures liveFailures
	c.Stderr = io.MultiWriter(c.Stderr, &lines{each: failures.add})
	err = c.run()
	if exitCode(err) == exitIncomplete && failures.vanished > 0 && failures.other == 0 {
		return nil
	}
	return err
}

// liveFailures counts the files that restic could not read.
type liveFailures struct{ vanished, other int }

// add reads a line of restic's errors. Those of a file are JSON, with an errno before version 0.17 and a message since.
func (f *liveFailures) add(line []byte) {
	var failure struct {
		Type  string `json:"message_type"`
		Error struct {
			Err     syscall.Errno
			Message string
		}
	}
	_ = json.Unmarshal(line, &failure) // a field of another type stays unset, and the file then counts as unreadable
	switch {
	case failure.Type != "error":
	case failure.Error.Err == unix.ENOENT, strings.HasSuffix(failure.Error.Message, unix.ENOENT.Error()):
		f.vanished++
	default:
		f.other++
	}
}
