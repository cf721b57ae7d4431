package imagebuild

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"

	"shoal/api/imagespec"
	"shoal/internal/apierr"
)

// ReadRequest reads the first line of a build's body, and returns the rest, which is the archive.
func ReadRequest(body io.Reader) (request imagespec.BuildRequest, archive io.Reader, _ error) {
	limited := &io.LimitedReader{R: body, N: imagespec.MaxRequestBytes}
	buffered := bufio.NewReader(limited)
	line, err := buffered.ReadBytes('\n')
	if err != nil {
		return request, nil, apierr.Invalid("a build must begin with a line of JSON of at most %d MiB, with its Dockerfile and secrets: %v", imagespec.MaxRequestBytes>>20, err)
	}
	if err := json.Unmarshal(line, &request); err != nil {
		return request, nil, apierr.Invalid("invalid build request: %v", err)
	}
	return request, io.MultiReader(io.LimitReader(buffered, int64(buffered.Buffered())), body), nil
}

// NewEventWriter begins a response, and returns the function that sends an event at once.
func NewEventWriter(w http.ResponseWriter) func(imagespec.BuildEvent) {
	control := http.NewResponseController(w)
	w.Header().Set("Content-Type", "application/x-ndjson")
	_ = control.Flush() // if the client has left, the request's context ends
	return func(event imagespec.BuildEvent) {
		if json.NewEncoder(w).Encode(event) == nil {
			_ = control.Flush()
		}
	}
}
