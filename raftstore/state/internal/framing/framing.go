// Package framing writes and reads the frame of a snapshot: lines of JSON, of which the
// first is a header and the last a trailer with the SHA-256 of all lines before it.
package framing

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"runtime"
)

// Header is the first line.
type Header struct {
	Format  string `json:"format"`
	Version int    `json:"v"`
	Index   uint64 `json:"index"`
}

type trailer struct {
	Objects int    `json:"objects"`
	SHA256  string `json:"sha256"`
}

const bufferBytes = 1 << 16

// yieldingWriter and yieldingReader let other goroutines run before each buffer. Otherwise a
// client's write, which passes through several goroutines, would wait up to 10 ms in each.
type (
	yieldingWriter struct{ io.Writer }
	yieldingReader struct{ io.Reader }
)

func (y yieldingWriter) Write(p []byte) (int, error) {
	runtime.Gosched()
	return y.Writer.Write(p)
}

func (y yieldingReader) Read(p []byte) (int, error) {
	runtime.Gosched()
	return y.Reader.Read(p)
}

// Write writes the header, the objects that each passes to its argument, and the trailer.
func Write[T any](w io.Writer, h Header, each func(write func(T) error) error) error {
	buf, sum := bufio.NewWriterSize(yieldingWriter{w}, bufferBytes), sha256.New()
	enc := json.NewEncoder(io.MultiWriter(buf, sum))
	if err := enc.Encode(h); err != nil {
		return err
	}
	var end trailer
	if err := each(func(object T) error { end.Objects++; return enc.Encode(object) }); err != nil {
		return err
	}
	end.SHA256 = hex.EncodeToString(sum.Sum(nil))
	if err := json.NewEncoder(buf).Encode(end); err != nil {
		return err
	}
	return buf.Flush()
}

// Reader reads the objects that follow a header.
type Reader struct {
	r       *bufio.Reader
	sum     hash.Hash // of the lines before last
	last    []byte
	objects int
}

// Open reads the header.
func Open(r io.Reader) (*Reader, Header, error) {
	lines := &Reader{r: bufio.NewReaderSize(yieldingReader{r}, bufferBytes), sum: sha256.New()}
	var h Header
	first, err := lines.line()
	if err != nil {
		return nil, h, err
	}
	if err := json.Unmarshal(first, &h); err != nil {
		return nil, h, fmt.Errorf("header: %w", err)
	}
	return lines, h, nil
}

// Next returns the line of the next object, or nil after a trailer that matches.
func (l *Reader) Next() ([]byte, error) {
	line, err := l.line()
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(line, []byte(`{"objects":`)) {
		l.objects++
		return line, nil
	}
	var end trailer
	if err := json.Unmarshal(line, &end); err != nil {
		return nil, fmt.Errorf("trailer: %w", err)
	}
	if end.Objects != l.objects || end.SHA256 != hex.EncodeToString(l.sum.Sum(nil)) {
		return nil, errors.New("checksum does not match: the snapshot is damaged")
	}
	return nil, nil
}

func (l *Reader) line() ([]byte, error) {
	l.sum.Write(l.last)
	line, err := l.r.ReadBytes('\n')
	if errors.Is(err, io.EOF) {
		return nil, io.ErrUnexpectedEOF // the trailer is missing
	}
	l.last = line
	return line, err
}
