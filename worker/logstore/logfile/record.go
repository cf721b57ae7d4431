package logfile

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"iter"

	"shoal/internal/docker/dockerlog"
)

// position is a place in a log. Its offset counts bytes before compression.
type position struct {
	file   int
	offset int64
}

func (p position) isBefore(other position) bool {
	return cmp.Or(cmp.Compare(p.file, other.file), cmp.Compare(p.offset, other.offset)) < 0
}

// record is a line, a piece of one, or bytes that are neither.
type record struct {
	dockerlog.Entry
	start     position
	isDamaged bool
}

// records yields the records from a position to the end of the log, and last the error if it was not read to its end.
func (l *Log) records(from position) iter.Seq2[record, error] {
	return func(yield func(record, error) bool) {
		for at := from; at.file < len(l.files); at = (position{file: at.file + 1}) {
			wantsMore, err := l.scan(at, func(r record) bool { return yield(r, nil) })
			if _, isIOError := errors.AsType[*fs.PathError](err); isIOError {
				yield(record{}, err)
				return
			}
			if err != nil { // of the decompression
				wantsMore = yield(record{start: at, isDamaged: true}, nil)
			}
			if !wantsMore {
				return
			}
		}
	}
}

// scan passes the records of one file to yield, and reports whether that wants more.
func (l *Log) scan(at position, yield func(record) bool) (wantsMore bool, err error) {
	f := l.files[at.file]
	var content io.Reader = io.NewSectionReader(f.handle, at.offset, f.info.Size()-at.offset)
	if f.isCompressed {
		if content, err = gzip.NewReader(content); err != nil {
			return true, err
		}
	}
	s := splitter{format: l.format, isGrowing: l.cfg.IsRunning && f.rotations == 0}
	scanner := bufio.NewScanner(content)
	scanner.Buffer(make([]byte, dockerlog.ReadSize), 2*maxRecord)
	scanner.Split(s.split)
	for scanner.Scan() {
		s.latest.start = at
		at.offset += int64(len(scanner.Bytes()))
		if !yield(s.latest) {
			return false, nil
		}
	}
	return true, scanner.Err()
}

// splitter divides a file into records and the damaged bytes between them.
type splitter struct {
	format
	isGrowing bool
	latest    record
}

func (s *splitter) split(data []byte, atEOF bool) (advance int, token []byte, _ error) {
	if len(data) == 0 {
		return 0, nil, nil
	}
	entry, size, err := s.decode(data)
	if err == nil {
		s.latest = record{Entry: entry}
		return size, data[:size], nil
	}
	isShort := errors.Is(err, errShort)
	needsMoreData := isShort && !atEOF && len(data) < 2*maxRecord
	if needsMoreData {
		return 0, nil, nil
	}
	size, hasNext := s.next(data)
	isBeingWritten := isShort && atEOF && s.isGrowing && !hasNext
	if isBeingWritten {
		return 0, nil, nil
	}
	s.latest = record{isDamaged: true}
	return size, data[:size], nil
}
