package engineproxy

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// earlyEngine responds at once, and leaves the body of the request to the test.
type earlyEngine struct{ body io.Reader }

func (e *earlyEngine) RoundTrip(r *http.Request) (*http.Response, error) {
	e.body = r.Body
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
}

func TestAShortBodyIsReadBeforeTheEngineResponds(t *testing.T) {
	for size, wantUnread := range map[int]int{2: 0, maxBufferedBytes + 1: maxBufferedBytes + 1} {
		engine := &earlyEngine{}
		proxy := New("unused", slog.New(slog.DiscardHandler))
		proxy.proxy.Transport = engine
		body := strings.NewReader(strings.Repeat("x", size))
		proxy.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/images/web/push", body))
		if engine.body == nil || body.Len() != wantUnread {
			t.Errorf("of %d bytes, %d are unread when the engine responds, want %d", size, body.Len(), wantUnread)
		}
	}
}
