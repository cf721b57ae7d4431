package relay

import (
	"encoding/binary"
	"strings"
)

// systemError is the stream of a framed answer whose content clients report as
// an error of the daemon.
const systemError = 3

// frame is a piece of a stream that is one of several in a connection, in
// Docker's form.
func frame(stream byte, text string) []byte {
	b := make([]byte, 8, 8+len(text))
	b[0] = stream
	binary.BigEndian.PutUint32(b[4:], uint32(len(text))) //nolint:gosec // a short text
	return append(b, text...)
}

// splitVersion takes the version off a path, if it has one. Whether it is one
// that is spoken is up to the engine.
func splitVersion(path string) (version, rest string) {
	head, tail, ok := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if version, isVersion := strings.CutPrefix(head, "v1."); ok && isVersion {
		return "1." + version, "/" + tail
	}
	return "", path
}
