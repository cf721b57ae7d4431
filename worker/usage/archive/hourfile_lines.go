package archive

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"io"
)

const (
	formatLine   = "shoal-hour/1\n" // begins a file
	sumBytes     = 8                // in hex, and followed by a space
	maxLineBytes = 64 << 10
)

// hourLines are the content of a write. Each has a checksum, so that damage costs only the lines that it touches.
type hourLines []byte

// Add appends text, which must have no line break, and must not begin with batchMark or formMark.
func (l *hourLines) Add(text []byte) {
	sum := checksum(text)
	*l = append(*l, sum[:]...)
	*l = append(*l, ' ')
	*l = append(*l, text...)
	*l = append(*l, '\n')
}

func checksum(text []byte) (digits [sumBytes]byte) {
	var sum [4]byte
	binary.BigEndian.PutUint32(sum[:], crc32.ChecksumIEEE(text))
	hex.Encode(digits[:], sum[:])
	return digits
}

// scan passes the text of each intact line to visit, until that returns false. The text is valid only during the call.
func scan(r io.Reader, visit func(text []byte) bool) (isDamaged bool, _ error) {
	lines := bufio.NewReaderSize(r, maxLineBytes)
	for {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, io.EOF) {
			return isDamaged || len(line) > 0, nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return isDamaged, err
		}
		text, isIntact := verify(line)
		switch {
		case len(line) == 1: // between two writes
		case string(line) == formatLine:
		case !isIntact:
			isDamaged = true
		case !visit(text):
			return isDamaged, nil
		}
	}
}

func verify(line []byte) (text []byte, isIntact bool) {
	line = bytes.TrimSuffix(line, []byte("\n"))
	if len(line) <= sumBytes+1 {
		return nil, false
	}
	text = line[sumBytes+1:]
	return text, checksum(text) == [sumBytes]byte(line)
}
