// Package httpflush sends the body of an HTTP response without buffering.
package httpflush

import "net/http"

// Writer flushes its response after each write.
type Writer struct{ Response http.ResponseWriter }

// Write implements io.Writer.
func (w Writer) Write(p []byte) (int, error) {
	n, err := w.Response.Write(p)
	if err != nil {
		return n, err
	}
	return n, w.Flush()
}

// Flush sends what has been written, including the header.
func (w Writer) Flush() error { return http.NewResponseController(w.Response).Flush() }
