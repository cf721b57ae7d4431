package dockerlog

import (
	"bytes"
	"testing"
)

// FuzzReader: the answer of an engine is read to its end or to an error, and no
// message is longer than what came.
func FuzzReader(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x00\x00\x00\x02a\n"), true, false)
	f.Add([]byte("\x02\x00\x00\x00\x00\x00\x00\x262026-12-18T10:00:00.000000000Z a=b text\n"), true, true)
	f.Add([]byte("\x01\x00\x00\x00\xff\xff\xff\xff"), true, false)
	f.Add([]byte("2026-12-18T10:00:00.000000000Z text\r\nmore"), false, true)
	f.Fuzz(func(t *testing.T, data []byte, framed, details bool) {
		r := NewReader(bytes.NewReader(data), framed, details)
		for total := 0; ; {
			r.More()
			m, err := r.Next()
			if err != nil {
				return
			}
			if total += len(m.Text) + len(m.Stamp) + len(m.Attrs); total > len(data) {
				t.Fatalf("%d bytes of %d", total, len(data))
			}
		}
	})
}
