package container

import (
	"errors"
	"io"
	"os"
	"syscall"

	"shoal/cli/command"
)

// adoptInputFile reports whether standard input is a file that nothing has read yet, as with "<dump.sql". The
// shell then reads it without moving its offset, because a later command of a script may need the same input.
func adoptInputFile(s *command.Shell) bool {
	file, ok := s.In.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	if offset, err := file.Seek(0, io.SeekCurrent); err != nil || offset > 0 {
		return false // it belongs to a "while read" loop, or is the script itself
	}
	s.In = io.NewSectionReader(file, 0, info.Size())
	return true
}

// ignoreUnreadFile drops the error of a stream that was reset because its command did not read an adopted
// file. The caller must check that the command has exited.
func ignoreUnreadFile(s *command.Shell, err error) error {
	if _, adopted := s.In.(*io.SectionReader); !adopted || !errors.Is(err, syscall.ECONNRESET) {
		return err
	}
	s.Warn([]string{"the command did not read all of standard input, which can cut its output short: if it needs no input, add -i=false"})
	return nil
}

// warnOfUnreadInput reports input that a command without -i did not get. A pipe is never read
// unasked: it may hold the rest of the calling script.
func warnOfUnreadInput(s *command.Shell) {
	if file, ok := s.In.(*os.File); ok && hasUnreadData(file) {
		s.Warn([]string{"standard input was not passed to the command: add -i to pass it, or -i=false to ignore it"})
	}
}

func hasUnreadData(file *os.File) bool {
	info, err := file.Stat()
	if err != nil {
		return false
	}
	if info.Mode()&os.ModeNamedPipe != 0 {
		return pipeHasData(file)
	}
	offset, err := file.Seek(0, io.SeekCurrent)
	return err == nil && offset < info.Size()
}
