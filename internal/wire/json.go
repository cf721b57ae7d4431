package wire

import (
	"encoding/json"
	"net/http"
)

// WriteJSON responds with v.
func WriteJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails if the client has gone
}
