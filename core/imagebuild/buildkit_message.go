package imagebuild

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/encoding/protowire"
)

// message is an encoded protobuf message. The field numbers in this package come from
// the .proto files of moby/buildkit and tonistiigi/fsutil.
type message []byte

func (m message) withBytes(field protowire.Number, value []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

func (m message) withString(field protowire.Number, value string) message {
	return m.withBytes(field, []byte(value))
}

func (m message) withUint(field protowire.Number, value uint64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), value)
}

// raw returns the encoded values of a field, up to the first malformed one.
func (m message) raw(field protowire.Number) (values [][]byte) {
	for len(m) > 0 {
		number, _, size := protowire.ConsumeField(m)
		if size < 0 {
			break
		}
		if _, _, tagSize := protowire.ConsumeTag(m); number == field {
			values = append(values, m[tagSize:size])
		}
		m = m[size:]
	}
	return values
}

// list returns the values of a field that holds messages, strings or bytes.
func (m message) list(field protowire.Number) (values []message) {
	for _, raw := range m.raw(field) {
		value, _ := protowire.ConsumeBytes(raw)
		values = append(values, value)
	}
	return values
}

func (m message) text(field protowire.Number) (text string) {
	for _, value := range m.list(field) {
		text = string(value)
	}
	return text
}

func (m message) number(field protowire.Number) (n uint64) {
	for _, raw := range m.raw(field) {
		n, _ = protowire.ConsumeVarint(raw)
	}
	return n
}

// maxMessageBytes is gRPC's default limit.
const maxMessageBytes = 4 << 20

// stream is one gRPC call. Each message follows a compression flag and its length.
type stream struct {
	w http.ResponseWriter
	r *http.Request
}

func (s stream) receive() (message, error) {
	var header [5]byte
	if _, err := io.ReadFull(s.r.Body, header[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(header[1:])
	if header[0] != 0 || size > maxMessageBytes {
		return nil, fmt.Errorf("received a message that is compressed or larger than %d bytes", maxMessageBytes)
	}
	m := make(message, size)
	_, err := io.ReadFull(s.r.Body, m)
	return m, err
}

func (s stream) send(m message) error {
	header := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(m))) //nolint:gosec // messages are small
	if _, err := s.w.Write(append(header, m...)); err != nil {
		return err
	}
	return http.NewResponseController(s.w).Flush()
}
