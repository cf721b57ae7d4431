package localfile

import (
	"errors"
	"fmt"
	"io"
	"os"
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
