package httpflush

import (
	"io"
	"net/http/httptest"
	"testing"
)

func TestWriteFlushes(t *testing.T) {
	response := httptest.NewRecorder()
	n, err := io.WriteString(Writer{Response: response}, "line")
	if n != 4 || err != nil || !response.Flushed || response.Body.String() != "line" {
		t.Errorf("wrote %d bytes (%v): body %q, flushed %t", n, err, response.Body, response.Flushed)
	}
}
