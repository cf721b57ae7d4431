package state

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
	"sync"

	"shoal/raftstore/state/parallel"
)

// SnapshotVersion is the format of the snapshots that this code writes.
const SnapshotVersion = 1

// A snapshot is lines of JSON: a header, one change for each object in the
// order of kinds and keys, and a trailer with the SHA-256 of all before it.
type (
	snapshotHeader struct {
		Format  string `json:"format"` // "shoal state"
		Version int    `json:"v"`
		Index   uint64 `json:"index"`
	}
	snapshotTrailer struct {
		Objects int    `json:"objects"`
		SHA256  string `json:"sha256"`
	}
)

const snapshotFormat = "shoal state"

// Objects yields every object of the view, by kind and key.
func (v *View) objects(yield func(Object) error) error {
	for _, k := range kinds {
		for o := range k.table(&v.tables).all {
			if err := yield(o); err != nil {
				return err
			}
		}
	}
	return nil
}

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

// WriteSnapshot writes the whole view. The same state gives the same bytes. It takes
// one core, and others that want it go first.
func (v *View) WriteSnapshot(w io.Writer) error {
	buf := bufio.NewWriterSize(yieldingWriter{w}, 1<<16)
	sum := sha256.New()
	enc := json.NewEncoder(io.MultiWriter(buf, sum))
	if err := enc.Encode(snapshotHeader{snapshotFormat, SnapshotVersion, v.index}); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	trailer := snapshotTrailer{}
	err := v.objects(func(o Object) error {
		trailer.Objects++
		return enc.Encode(putJSON{o.Kind(), o}) // as Put(o), without a copy
	})
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	trailer.SHA256 = hex.EncodeToString(sum.Sum(nil))
	if err := json.NewEncoder(buf).Encode(trailer); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	if err := buf.Flush(); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// Hash identifies the state: equal on replicas that applied the same entries.
func (v *View) Hash() (string, error) {
	sum := sha256.New()
	if err := v.WriteSnapshot(sum); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

// Restore replaces the state by a snapshot. A snapshot that is damaged, cut
// short or of a later format is refused and the state stays as it is.
func (d *DB) Restore(r io.Reader) error {
	restored, index, err := readSnapshot(r, d.level)
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	d.replace(restored, index)
	return nil
}

func readSnapshot(r io.Reader, level int) (tables, uint64, error) {
	lines, index, err := openSnapshot(r)
	if err != nil {
		return tables{}, 0, err
	}
	restored := newTables()
	if err := readObjects(lines, &restored, level); err != nil {
		return tables{}, 0, err
	}
	return restored, index, nil
}

// openSnapshot reads the header. The lines that follow are the objects.
func openSnapshot(r io.Reader) (*lineReader, uint64, error) {
	lines := &lineReader{r: bufio.NewReaderSize(yieldingReader{r}, 1<<16), sum: sha256.New()}
	first, err := lines.next()
	if err != nil {
		return nil, 0, err
	}
	var head snapshotHeader
	if err := json.Unmarshal(first, &head); err != nil {
		return nil, 0, fmt.Errorf("header: %w", err)
	}
	if head.Format != snapshotFormat || head.Version != SnapshotVersion {
		return nil, 0, fmt.Errorf("format %q version %d is unknown, this version of shoal supports %d: %w: upgrade this manager", head.Format, head.Version, SnapshotVersion, ErrNewer)
	}
	return lines, head.Index, nil
}

// CheckSnapshot reads a snapshot as Restore does, and returns its cluster, nil if it
// has none, and its index. It keeps nothing else in memory, and takes one core only.
func CheckSnapshot(r io.Reader) (cluster *Cluster, index uint64, err error) {
	lines, index, err := openSnapshot(r)
	if err != nil {
		return nil, 0, fmt.Errorf("read snapshot: %w", err)
	}
	for p := range lines.parts {
		p = lines.decode(p)
		if p.err != nil {
			return nil, 0, fmt.Errorf("read snapshot: %w", p.err)
		}
		for _, c := range p.changes {
			if found, ok := c.put.(*Cluster); ok {
				cluster = found
			}
		}
	}
	return cluster, index, nil
}

// A snapshot is read in parts of so many lines: enough that handing them from one
// core to another costs nothing beside decoding them.
const partLines = 256

// yieldLines are decoded before others may go first: some 0.1 ms, more if they are long.
const yieldLines = 16

// part is some lines of a snapshot, decoded by decode.
type part struct {
	first   int // number of its first object
	lines   *bytes.Buffer
	changes []Change
	err     error // the first fault, after the lines
}

func readObjects(lines *lineReader, into *tables, level int) error {
	for p := range parallel.Map(lines.parts, lines.decode) {
		for _, c := range p.changes {
			// The cluster comes first, so what is too new is told before it is met.
			if err := read([]Change{c}, level); err != nil {
				return err
			}
			into.of(c.kind).add(c.put)
		}
		if p.err != nil {
			return p.err
		}
	}
	into.fill()
	return nil
}

// parts yields all lines up to the trailer, which it checks.
func (l *lineReader) parts(yield func(part) bool) {
	for count, more := 0, true; more; {
		p := part{first: count, lines: l.buffer()}
		for more && count-p.first < partLines {
			line, err := l.next()
			if err == nil && bytes.HasPrefix(line, []byte(`{"objects":`)) {
				more, err = false, l.check(line, count)
			} else if err == nil {
				p.lines.Write(line)
				count++
			}
			if err != nil {
				more, p.err = false, err
			}
		}
		if !yield(p) {
			return
		}
	}
}

// check compares what was read with the trailer.
func (l *lineReader) check(line []byte, count int) error {
	var trailer snapshotTrailer
	if err := json.Unmarshal(line, &trailer); err != nil {
		return fmt.Errorf("trailer: %w", err)
	}
	if trailer.Objects != count || trailer.SHA256 != hex.EncodeToString(l.sum.Sum(nil)) {
		return errors.New("checksum does not match: the snapshot is damaged")
	}
	return nil
}

// decode turns the lines of a part into changes. It is safe for concurrent use.
func (l *lineReader) decode(p part) part {
	defer l.buffers.Put(p.lines)
	p.changes = make([]Change, 0, partLines)
	for line := range bytes.Lines(p.lines.Bytes()) {
		if len(p.changes)%yieldLines == 0 {
			runtime.Gosched() // see yieldingReader
		}
		var c Change
		err := c.UnmarshalJSON(bytes.TrimSuffix(line, []byte("\n")))
		if err == nil && c.put == nil {
			err = errors.New("unexpected deletion in snapshot")
		}
		if err != nil {
			p.err = fmt.Errorf("object %d: %w", p.first+len(p.changes)+1, err)
			break
		}
		p.changes = append(p.changes, c)
	}
	return p
}

// lineReader reads lines. sum is that of the lines before the last one.
type lineReader struct {
	r       *bufio.Reader
	sum     hash.Hash
	last    []byte
	buffers sync.Pool // of the parts that were decoded
}

func (l *lineReader) buffer() *bytes.Buffer {
	buf, ok := l.buffers.Get().(*bytes.Buffer)
	if !ok {
		return new(bytes.Buffer)
	}
	buf.Reset()
	return buf
}

// next returns a line that is valid until the next call.
func (l *lineReader) next() ([]byte, error) {
	l.sum.Write(l.last)
	l.last = l.last[:0]
	for {
		piece, err := l.r.ReadSlice('\n')
		l.last = append(l.last, piece...)
		if errors.Is(err, io.EOF) {
			return nil, io.ErrUnexpectedEOF // the trailer is missing
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return l.last, err
		}
	}
}
