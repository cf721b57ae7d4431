package localfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// IsStream reports whether a name stands for something that can be read only once, such as
// "-", /dev/stdin or <(command).
func IsStream(name string) bool {
	info, err := os.Stat(name)
	return name == "-" || name == "/dev/stdin" || err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// DisplayName returns what messages call a file.
func DisplayName(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

// ReadStream reads a stream of at most maxBytes.
func ReadStream(name string, stdin io.Reader, maxBytes int64) ([]byte, error) {
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, bare(err)
		}
		defer f.Close()
		stdin = f
	}
	if stdin == nil {
		return nil, errors.New("standard input is not available")
	}
	content, err := io.ReadAll(io.LimitReader(stdin, maxBytes+1))
	if err == nil && int64(len(content)) > maxBytes {
		err = fmt.Errorf("more than %d MiB", maxBytes>>20)
	}
	return content, err
}

// ToUTF8 converts text as editors save it: UTF-16, a byte order mark, and CRLF or CR.
func ToUTF8(data []byte) []byte {
	data = bytes.TrimPrefix(data, []byte("\uFEFF")) // its decoder would replace invalid bytes
	if decoded, _, err := transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), data); err == nil {
		data = decoded
	}
	if !bytes.Contains(data, []byte("\n")) {
		return bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
}
