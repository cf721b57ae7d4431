package logstore

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
)

// A file starts with its header as JSON in a skippable zstd frame, so that zstdcat and zstdgrep print only its lines.
const (
	skippableMagic  = 0x184D2A50
	frameHeaderSize = 8
	maxHeaderSize   = 64 << 10

	// segmentSize is the unit of eviction, and of skipping to the start of a range. It is counted before compression.
	segmentSize = 4 << 20
	// windowSize keeps decoders small: a search needs one for each log that was written at the same time.
	windowSize = 128 << 10
)

// segment describes a file. One that has Lost is a marker for lines that are missing until End, and has none itself.
type segment struct {
	Source     tasklog.Source
	Number     int // orders those of a container; not all numbers are used
	Start, End time.Time
	// IsLast means that it was the last to be written, so that the container's whole log has been saved.
	IsLast bool           `json:",omitempty"`
	Lost   tasklog.Reason `json:",omitempty"`
	// IsUncertain means that a marker's lines may never have existed.
	IsUncertain bool `json:",omitempty"`

	size int64
}

func (g *segment) fileName() string {
	if g.Lost != "" {
		return fmt.Sprintf("%s-%s.log.zst", g.Source.ID, g.Lost)
	}
	return fmt.Sprintf("%s-%d.log.zst", g.Source.ID, g.Number)
}

// service is what shares a part of the size limit: a service and its runs.
func (g *segment) service() string {
	if g.Source.RunOfID != "" {
		return g.Source.RunOfID
	}
	return g.Source.ServiceID
}

// encode returns the content of the file.
func (g *segment) encode(compressed []byte) ([]byte, error) {
	header, err := json.Marshal(g)
	if err != nil {
		return nil, err
	}
	if len(header) > maxHeaderSize {
		return nil, fmt.Errorf("the log's attributes have more than %d bytes", maxHeaderSize)
	}
	data := binary.LittleEndian.AppendUint32(nil, skippableMagic)
	data = binary.LittleEndian.AppendUint32(data, uint32(len(header))) //nolint:gosec // checked above
	data = append(data, header...)
	return append(data, compressed...), nil
}

func readHeader(path string) (*segment, error) {
	file, err := os.Open(path) //nolint:gosec // in the store's directory
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var frame [frameHeaderSize]byte
	if _, err := io.ReadFull(file, frame[:]); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(frame[4:])
	if binary.LittleEndian.Uint32(frame[:]) != skippableMagic || size > maxHeaderSize {
		return nil, errors.New("the file has no header")
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	found := &segment{size: info.Size()}
	return found, json.NewDecoder(io.LimitReader(file, int64(size))).Decode(found)
}

func newEncoder(w io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(windowSize), zstd.WithEncoderConcurrency(1))
}

// decoders reuses the buffers of decoders within a search.
type decoders struct{ pool sync.Pool }

// lines yields those of a file that pass the filter, apart from its tail.
func (d *decoders) lines(path string, source *tasklog.Source, f logsearch.Filter) logsearch.Lines {
	return func(yield func(tasklog.Line, error) bool) {
		if err := d.scan(path, f, func(line tasklog.Line) bool {
			line.Source = source
			return yield(line, nil)
		}); err != nil {
			yield(tasklog.Line{}, err)
		}
	}
}

func (d *decoders) scan(path string, f logsearch.Filter, yield func(tasklog.Line) bool) error {
	file, err := os.Open(path) //nolint:gosec // in the store's directory
	if err != nil {
		return err
	}
	defer file.Close()
	decoder, isReused := d.pool.Get().(*zstd.Decoder)
	if !isReused {
		decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowSize))
		if err != nil {
			return err
		}
	}
	defer d.pool.Put(decoder) // without concurrency it has no goroutines to close
	if err := decoder.Reset(file); err != nil {
		return err
	}
	scanner := tasklog.NewScanner(decoder)
	isEmpty := true
	for scanner.Scan() {
		isEmpty = false
		data := scanner.Bytes()
		if len(data) >= tasklog.TextOffset && !f.Matches(data[tasklog.TextOffset:]) {
			continue // without the cost of parsing its time
		}
		line, err := tasklog.ParseLine(data)
		if err != nil {
			return err
		}
		isInRange := !line.Time.Before(f.Since) && !f.IsPast(line.Time)
		if isInRange && !yield(line) {
			return nil
		}
	}
	if isEmpty && scanner.Err() == nil { // cut off after its header
		return io.ErrUnexpectedEOF
	}
	return scanner.Err()
}

// segmentWriter compresses the lines of one segment after the other.
type segmentWriter struct {
	segment
	encoder    *zstd.Encoder
	compressed bytes.Buffer
	line       []byte
	written    int // bytes before compression
}

func (w *segmentWriter) add(line tasklog.Line) error {
	if w.written == 0 || line.Time.Before(w.Start) {
		w.Start = line.Time
	}
	if w.written == 0 || line.Time.After(w.End) {
		w.End = line.Time
	}
	w.line = tasklog.AppendLine(w.line[:0], line)
	w.written += len(w.line)
	_, err := w.encoder.Write(w.line)
	return err
}

// finish returns the segment with the content of its file, and starts the next one.
func (w *segmentWriter) finish() (*segment, []byte, error) {
	if err := w.encoder.Close(); err != nil {
		return nil, nil, err
	}
	finished := w.segment
	data, err := finished.encode(w.compressed.Bytes())
	w.compressed.Reset()
	w.encoder.Reset(&w.compressed)
	w.written = 0
	w.Number++
	return &finished, data, err
}
