// Package dockerlog reads the responses of the Docker API for logs that were requested with timestamps.
package dockerlog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// Streams of a framed log, as Docker numbers them.
const (
	Stdout      = 1
	Stderr      = 2
	SystemError = 3 // clients report its content as an error, and stop
)

const (
	// HeaderSize is the length of the header of a frame.
	HeaderSize = 8
	// MaxMessage is far above what engines put into a frame: they cut lines at 16 KiB.
	MaxMessage = 1 << 20
	// ReadSize holds many lines, and one that is cut.
	ReadSize = 32 << 10
	// StampSize is the length of a time as engines write it, to the nanosecond.
	StampSize = len("2006-01-02T15:04:05.000000000Z")
)

// Message is a line of a log, or a piece of one that is long. Its parts are
// valid until the next one is read.
type Message struct {
	Stream byte
	Stamp  []byte // empty: it has none
	Attrs  []byte // what the engine tells of the container with details
	Text   []byte
}

// Reader reads the log of one container with times.
type Reader struct {
	in      *bufio.Reader
	framed  bool // else the container has a terminal
	details bool
	frame   []byte
	inside  bool // raw: the last piece did not end its line
}

// NewReader reads a log that has frames unless it is of a terminal, and attributes if details were requested.
func NewReader(r io.Reader, framed, details bool) *Reader {
	return &Reader{in: bufio.NewReaderSize(r, ReadSize), framed: framed, details: details}
}

// Next returns io.EOF at the end.
func (r *Reader) Next() (m Message, err error) {
	if !r.framed {
		return r.nextRaw()
	}
	header, err := r.in.Peek(HeaderSize)
	if err != nil {
		if err == io.EOF && len(header) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return m, err
	}
	size := binary.BigEndian.Uint32(header[4:])
	if m.Stream = header[0]; m.Stream > SystemError || size > MaxMessage {
		return m, fmt.Errorf("invalid log frame: stream %d, %d bytes", m.Stream, size)
	}
	_, _ = r.in.Discard(HeaderSize) // they are there
	if cap(r.frame) < int(size) {
		r.frame = make([]byte, size)
	}
	r.frame = r.frame[:size]
	if _, err := io.ReadFull(r.in, r.frame); err != nil {
		return m, errors.Join(io.ErrUnexpectedEOF, err)
	}
	r.split(&m, r.frame)
	return m, nil
}

func (r *Reader) nextRaw() (m Message, err error) {
	piece, err := r.in.ReadSlice('\n')
	if len(piece) == 0 && err != nil {
		return m, err
	}
	m.Stream = Stdout
	if r.inside {
		m.Text = piece
	} else {
		r.split(&m, piece)
	}
	r.inside = errors.Is(err, bufio.ErrBufferFull)
	return m, nil
}

// split takes time and attributes off.
func (r *Reader) split(m *Message, line []byte) {
	m.Text = line
	if m.Stream == SystemError || len(line) <= StampSize || line[StampSize] != ' ' || line[10] != 'T' {
		return
	}
	m.Stamp, m.Text = line[:StampSize], line[StampSize+1:]
	if r.details {
		if i := bytes.IndexByte(m.Text, ' '); i >= 0 {
			m.Attrs, m.Text = m.Text[:i], m.Text[i+1:]
		}
	}
}

// More reports whether the next message is here already, so that Next will not
// wait.
func (r *Reader) More() bool {
	buffered := r.in.Buffered()
	if !r.framed {
		here, _ := r.in.Peek(buffered)
		return bytes.IndexByte(here, '\n') >= 0
	}
	if buffered < HeaderSize {
		return false
	}
	header, _ := r.in.Peek(HeaderSize)
	return int64(buffered) >= HeaderSize+int64(binary.BigEndian.Uint32(header[4:]))
}
