package ingress

import (
	"errors"
	"io"
	"os"
	"sync"
)

// The logs in Config.StateDir, and their sizes in bytes.
const (
	accessLog     = "access.log"
	processLog    = "ingress.log"
	maxAccessLog  = 16 << 20
	maxProcessLog = 1 << 20
)

// logFile moves its content to NAME.1 when it is full. It copies and truncates, because the process cannot
// rename files, and must limit their size without a daemon.
type logFile struct {
	mu                sync.Mutex
	current, previous *os.File
	maxBytes          int64
}

// openLog returns a usable log also with an error. Writes to it may then fail.
func openLog(path string, maxBytes int64) (*logFile, error) {
	const flags = os.O_RDWR | os.O_CREATE | os.O_APPEND
	current, err := os.OpenFile(path, flags, 0o600)
	previous, previousErr := os.OpenFile(path+".1", flags, 0o600)
	return &logFile{current: current, previous: previous, maxBytes: maxBytes}, errors.Join(err, previousErr)
}

// Write implements io.Writer.
func (l *logFile) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	size, err := l.current.Seek(0, io.SeekEnd) // a draining process writes to it too
	if err == nil && size+int64(len(line)) > l.maxBytes {
		err = l.rotate(size)
	}
	if err != nil {
		return 0, err
	}
	return l.current.Write(line)
}

func (l *logFile) rotate(size int64) error {
	err := l.previous.Truncate(0)
	if err == nil {
		_, err = io.Copy(l.previous, io.NewSectionReader(l.current, 0, size))
	}
	return errors.Join(err, l.current.Truncate(0))
}
