package logfile

import (
	"bytes"
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"shoal/internal/docker/dockerlog"
)

// maxRecord is above what an engine writes: it cuts lines at 16 KiB, or at 256 KiB for some drivers.
const maxRecord = dockerlog.MaxMessage

var (
	errShort   = errors.New("the record is incomplete")
	errInvalid = errors.New("the data is no record")
)

// format is an encoding of records, each of which is a line or a piece of one.
type format struct {
	// Each record has the marker at markerOffset. The text of a line cannot contain it.
	marker       string
	markerOffset int
	// decode returns the record at the start of data with its size, or errShort or errInvalid.
	decode func(data []byte) (e dockerlog.Entry, size int, err error)
}

func jsonFormat() format { return format{marker: `{"log":"`, decode: decodeJSON} }

func localFormat() format {
	return format{marker: "\n\x06std", markerOffset: lengthSize, decode: decodeLocal}
}

// next returns the first offset after 0 at which a record may start.
func (f format) next(data []byte) (offset int, found bool) {
	i := bytes.Index(data[min(f.markerOffset+1, len(data)):], []byte(f.marker))
	if i >= 0 {
		return i + 1, true
	}
	return max(len(data)-f.markerOffset-len(f.marker), 1), false // the data may end within a marker
}

// decodeJSON reads a line such as {"log":"text\n","stream":"stdout","time":"2030-03-04T22:00:00.123Z"}.
func decodeJSON(data []byte) (e dockerlog.Entry, size int, err error) {
	line, _, isComplete := bytes.Cut(data, []byte("\n"))
	if bytes.IndexByte(line, 0) >= 0 {
		return e, 0, errInvalid
	}
	if !isComplete {
		return e, 0, errShort
	}
	var record struct {
		Log    string            `json:"log"`
		Stream string            `json:"stream"`
		Attrs  map[string]string `json:"attrs"`
		Time   time.Time         `json:"time"`
	}
	if err := json.Unmarshal(line, &record); err != nil || record.Time.IsZero() {
		return e, 0, errInvalid
	}
	text, endsLine := strings.CutSuffix(record.Log, "\n")
	e = dockerlog.Entry{Time: record.Time, Stderr: record.Stream == "stderr", Text: []byte(text), Partial: !endsLine}
	e.Attrs = formatAttrs(record.Attrs)
	return e, len(line) + 1, nil
}

// formatAttrs returns attributes as "docker logs --details" prints them.
func formatAttrs(attrs map[string]string) []byte {
	if len(attrs) == 0 {
		return nil
	}
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(attrs)) {
		pairs = append(pairs, url.QueryEscape(key)+"="+url.QueryEscape(attrs[key]))
	}
	return []byte(strings.Join(pairs, ","))
}

// A record of the driver local is the protobuf message LogEntry of the engine's plugin API, with its length before
// and after it. These are the numbers of its fields.
const (
	lengthSize = 4

	sourceField   = 1
	timeField     = 2
	lineField     = 3
	partialField  = 4
	metadataField = 5
	// isLastPiece begins a partial_log_metadata whose field last is true.
	isLastPiece = "\x08\x01"
)

func decodeLocal(data []byte) (e dockerlog.Entry, size int, err error) {
	if len(data) < lengthSize {
		return e, 0, errShort
	}
	length := binary.BigEndian.Uint32(data)
	if length == 0 || length > maxRecord {
		return e, 0, errInvalid
	}
	end := lengthSize + int(length)
	if len(data) < end+lengthSize {
		return e, 0, errShort
	}
	if binary.BigEndian.Uint32(data[end:]) != length {
		return e, 0, errInvalid
	}
	e, err = decodeMessage(data[lengthSize:end])
	return e, end + lengthSize, err
}

func decodeMessage(message []byte) (e dockerlog.Entry, _ error) {
	endsLine := false
	for len(message) > 0 {
		field, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return e, errInvalid
		}
		value := message[protowire.SizeTag(field):size]
		message = message[size:]
		number, _ := protowire.ConsumeVarint(value)
		content, _ := protowire.ConsumeBytes(value)
		switch field { //nolint:exhaustive // other fields are skipped
		case sourceField:
			e.Stderr = string(content) == "stderr"
		case timeField:
			e.Time = time.Unix(0, int64(number)).UTC() //nolint:gosec // protobuf's encoding of an int64
		case lineField:
			e.Text = content
		case partialField:
			e.Partial = number != 0
		case metadataField:
			endsLine = bytes.HasPrefix(content, []byte(isLastPiece))
		}
	}
	if e.Time.IsZero() {
		return e, errInvalid
	}
	e.Partial = e.Partial && !endsLine
	return e, nil
}
