package dockerlog

import (
	"bytes"
	"errors"
	"io"
	"iter"
	"time"
)

const (
	// pieceSize is where engines split a line. All its pieces have the same time.
	pieceSize = 16 << 10
	// maxJoined bounds a line that is put together again.
	maxJoined = 256 << 10
)

// Entry is a line without its newline. Its slices are valid until the next one is read.
type Entry struct {
	Time    time.Time
	Stderr  bool
	Attrs   []byte
	Text    []byte
	Partial bool // no newline follows
}

// ReportedError is the content of a frame of the stream SystemError.
type ReportedError string

func (e ReportedError) Error() string { return string(e) }

// Entries yields the lines of the log, and last the error if it was not read to its end.
func (r *Reader) Entries() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		j := joiner{yield: func(e Entry) bool { return yield(r.withoutSeams(e), nil) }}
		for {
			m, err := r.Next()
			if err == nil && m.Stream == SystemError {
				err = ReportedError(bytes.TrimSpace(m.Text))
			}
			if err != nil {
				isComplete := errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF)
				if j.flush() && !isComplete {
					yield(Entry{}, err)
				}
				return
			}
			if !j.addMessage(m) {
				return
			}
		}
	}
}

// withoutSeams removes the prefixes of the further pieces of a long line, which nothing sets apart in the log of a terminal.
func (r *Reader) withoutSeams(e Entry) Entry {
	if r.framed || len(e.Text) <= pieceSize {
		return e
	}
	prefix := e.Time.UTC().AppendFormat(nil, "2006-01-02T15:04:05.000000000Z ")
	if r.details {
		prefix = append(prefix, e.Attrs...)
		prefix = append(prefix, ' ')
	}
	e.Text = bytes.ReplaceAll(e.Text, prefix, nil)
	return e
}

// Join puts the pieces of long lines together. It passes errors on, and continues after them.
func Join(pieces iter.Seq2[Entry, error]) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		j := joiner{yield: func(e Entry) bool { return yield(e, nil) }}
		for piece, err := range pieces {
			if err == nil && !j.add(piece) {
				return
			}
			if err != nil && (!j.flush() || !yield(Entry{}, err)) {
				return
			}
		}
		j.flush()
	}
}

// joiner holds partial entries until their line ends. Its methods return false once yield has.
type joiner struct {
	yield   func(Entry) bool
	last    Entry
	pending Entry // none unless Partial
}

func (j *joiner) addMessage(m Message) bool {
	if at, err := time.Parse(time.RFC3339Nano, string(m.Stamp)); err == nil { // else it continues the last message
		j.last.Time = at
		j.last.Attrs = append(j.last.Attrs[:0], m.Attrs...)
	}
	j.last.Stderr = m.Stream == Stderr
	for text := range bytes.Lines(m.Text) {
		j.last.Text = bytes.TrimSuffix(text, []byte("\n"))
		j.last.Partial = len(j.last.Text) == len(text)
		if !j.add(j.last) {
			return false
		}
	}
	return true
}

func (j *joiner) add(e Entry) bool {
	isSameOutput := e.Stderr == j.pending.Stderr && bytes.Equal(e.Attrs, j.pending.Attrs)
	continuesLine := j.pending.Partial && isSameOutput && len(j.pending.Text)+len(e.Text) <= maxJoined
	if continuesLine {
		j.pending.Text = append(j.pending.Text, e.Text...)
		j.pending.Partial = e.Partial
		return e.Partial || j.yield(j.pending)
	}
	if !j.flush() {
		return false
	}
	if !e.Partial {
		return j.yield(e)
	}
	j.pending = e
	j.pending.Attrs = bytes.Clone(e.Attrs)
	j.pending.Text = bytes.Clone(e.Text)
	return true
}

func (j *joiner) flush() bool {
	held := j.pending
	j.pending = Entry{}
	return !held.Partial || j.yield(held)
}
