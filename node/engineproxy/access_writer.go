package engineproxy

import (
	"bufio"
	"net"
	"net/http"
	"sync"
)

// accessWriter calls succeeded when a response begins that is no error, before the client receives any of it.
type accessWriter struct {
	http.ResponseWriter
	succeeded func()
	decided   sync.Once
}

func (w *accessWriter) decide(status int) {
	w.decided.Do(func() {
		if status < http.StatusMultipleChoices {
			w.succeeded()
		}
	})
}

func (w *accessWriter) WriteHeader(status int) {
	if status >= http.StatusOK { // another status follows an informational one
		w.decide(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *accessWriter) Write(p []byte) (int, error) {
	w.decide(http.StatusOK)
	return w.ResponseWriter.Write(p)
}

// Hijack starts the stream of an attach or a forwarded port.
func (w *accessWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err == nil {
		w.decide(http.StatusOK)
	}
	return conn, buffered, err
}

// Unwrap is for [http.ResponseController].
func (w *accessWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
