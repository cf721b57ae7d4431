package wire

import (
	"encoding/json"
	"net/http"

	"shoal/internal/net/httperr"
)

// WriteJSON responds with v.
func WriteJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails if the client has gone
}

// Handle returns a handler that responds with the error of serve, if there is one.
func Handle(serve func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r); err != nil {
			httperr.Write(w, err)
		}
	}
}

// HandleJSON returns a handler that responds with the result or the error of serve.
func HandleJSON[T any](serve func(http.ResponseWriter, *http.Request) (T, error)) http.HandlerFunc {
	return Handle(func(w http.ResponseWriter, r *http.Request) error {
		result, err := serve(w, r)
		if err == nil {
			WriteJSON(w, result)
		}
		return err
	})
}
