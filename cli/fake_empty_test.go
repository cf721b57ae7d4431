package cli

import "strings"

// emptyResponse returns the response of a cluster that has nothing to list at a path, or "".
func emptyResponse(path string) string {
	switch path[strings.LastIndex(path, "/"):] {
	case "/volumes", "/volume-claims", "/volume-snapshots", "/last-image-copies", "/missing-images", "/preflight":
		return "[]"
	case "/maintenance", "/failure", "/failures", "/routes":
		return "{}"
	}
	return ""
}
