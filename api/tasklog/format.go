package tasklog

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"shoal/internal/docker/dockerlog"
)

// A response is a sequence of lines. An empty one keeps the connection open, one that starts with "{" is a Record,
// and any other is the ID of a source, a space and a log line in the format of the Container Runtime Interface:
//
//	2006-01-02T15:04:05.000000000Z stdout F text
//
// "P" instead of "F" marks a partial line.
const (
	// TimeLayout has a fixed width, so that times in UTC sort as text.
	TimeLayout = "2006-01-02T15:04:05.000000000Z"
	// TextOffset is where the text starts in a log line.
	TextOffset = len(TimeLayout + " stdout F ")
	// MaxLine is the greatest length of an encoded line.
	MaxLine = dockerlog.MaxMessage + 1<<10
)

// Record has one of its fields.
type Record struct {
	// Source precedes the first line of a container.
	Source *Source `json:",omitempty"`
	Gap    *Gap    `json:",omitempty"`
	// End is the last record. A response without it was interrupted.
	End *End `json:",omitempty"`
}

// End ends a response.
type End struct {
	// Until is set for Search.UntilNow.
	Until time.Time `json:",omitzero"`
	// Found means that a node has a log of the selection, even if no line has matched.
	Found bool `json:",omitempty"`
}

// AppendRecord appends the line of a record.
func AppendRecord(dst []byte, r Record) []byte {
	data, _ := json.Marshal(r) // fails only for a year above 9999, and then appends a line that readers ignore
	dst = append(dst, data...)
	return append(dst, '\n')
}

// AppendLine appends a log line without its source.
func AppendLine(dst []byte, line Line) []byte {
	stream := " stdout "
	if line.Stderr {
		stream = " stderr "
	}
	tag := "F "
	if line.Partial {
		tag = "P "
	}
	dst = line.Time.UTC().AppendFormat(dst, TimeLayout)
	dst = append(dst, stream...)
	dst = append(dst, tag...)
	dst = append(dst, line.Text...)
	return append(dst, '\n')
}

// ParseLine reverses AppendLine for data without its newline. The text is a part of data.
func ParseLine(data []byte) (Line, error) {
	if len(data) < TextOffset {
		return Line{}, fmt.Errorf("invalid log line %q", data)
	}
	at, err := time.Parse(time.RFC3339Nano, string(data[:len(TimeLayout)]))
	if err != nil {
		return Line{}, fmt.Errorf("invalid log line %.40q", data)
	}
	isStderr := bytes.HasPrefix(data[len(TimeLayout):], []byte(" stderr"))
	return Line{Time: at, Stderr: isStderr, Partial: data[TextOffset-2] == 'P', Text: data[TextOffset:]}, nil
}

// NewScanner splits encoded lines. Unlike bufio.ScanLines, it keeps carriage returns and refuses a line without its end.
func NewScanner(r io.Reader) *bufio.Scanner {
	scanner := bufio.NewScanner(r)
	scanner.Buffer(make([]byte, 32<<10), MaxLine)
	scanner.Split(func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		if end := bytes.IndexByte(data, '\n'); end >= 0 {
			return end + 1, data[:end], nil
		}
		if atEOF && len(data) > 0 {
			return 0, nil, io.ErrUnexpectedEOF
		}
		return 0, nil, nil
	})
	return scanner
}

// Encoder writes the lines of a response. The zero value is ready to use.
type Encoder struct {
	declared map[*Source]bool
}

// AppendLine appends a line, after the record of its source if that is new.
func (e *Encoder) AppendLine(dst []byte, line Line) []byte {
	if !e.declared[line.Source] {
		if e.declared == nil {
			e.declared = map[*Source]bool{}
		}
		e.declared[line.Source] = true
		dst = AppendRecord(dst, Record{Source: line.Source})
	}
	dst = append(dst, line.Source.ID...)
	dst = append(dst, ' ')
	return AppendLine(dst, line)
}

// Decoder reads a response.
type Decoder struct {
	scanner *bufio.Scanner
	onGap   func(Gap)
	sources map[string]*Source
	end     *End
	err     error
}

// NewDecoder returns a decoder that passes gaps to onGap while its lines are read.
func NewDecoder(r io.Reader, onGap func(Gap)) *Decoder {
	return &Decoder{scanner: NewScanner(r), onGap: onGap, sources: map[string]*Source{}}
}

// Lines yields the lines. Call End afterwards.
func (d *Decoder) Lines() iter.Seq[Line] {
	return func(yield func(Line) bool) {
		for d.end == nil && d.err == nil && d.scanner.Scan() {
			data := d.scanner.Bytes()
			switch {
			case len(data) == 0:
			case data[0] == '{':
				d.err = d.record(data)
			default:
				var line Line
				if line, d.err = d.line(data); d.err == nil && !yield(line) {
					return
				}
			}
		}
	}
}

// End returns the last record, or why it is missing.
func (d *Decoder) End() (End, error) {
	if d.end != nil {
		return *d.end, nil
	}
	if err := errors.Join(d.err, d.scanner.Err()); err != nil {
		return End{}, err
	}
	return End{}, io.ErrUnexpectedEOF
}

func (d *Decoder) record(data []byte) error {
	var r Record
	if err := json.Unmarshal(data, &r); err != nil {
		return fmt.Errorf("invalid log record: %w", err)
	}
	switch {
	case r.Source != nil:
		d.sources[r.Source.ID] = r.Source
	case r.Gap != nil:
		d.onGap(*r.Gap)
	default:
		d.end = r.End // nil for a record of a later version
	}
	return nil
}

func (d *Decoder) line(data []byte) (Line, error) {
	id, rest, _ := bytes.Cut(data, []byte(" "))
	source := d.sources[string(id)]
	if source == nil {
		return Line{}, fmt.Errorf("log line has the unknown source %.40q", id)
	}
	line, err := ParseLine(rest)
	line.Source = source
	return line, err
}
