package chart

import (
	"bytes"
	"log"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// toUTF8 converts text from a Windows editor: UTF-16, a byte order mark, and CRLF.
func toUTF8(data []byte) []byte {
	if decoded, _, err := transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), data); err == nil {
		data = decoded
	}
	return bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
}

var logMutex sync.Mutex //nolint:gochecknoglobals // guards the standard logger, which is global

// captureWarnings returns what Helm writes to the standard logger during a call. Helm
// appends values in parentheses, which are removed because they may be secret.
func captureWarnings(call func()) []string {
	logMutex.Lock()
	defer logMutex.Unlock()
	var captured logEntries
	func() {
		defer log.SetOutput(log.Writer())
		log.SetOutput(&captured)
		call()
	}()
	return captured
}

type logEntries []string

func (l *logEntries) Write(entry []byte) (int, error) {
	text := regexp.MustCompile(`^[\d/:. ]*(?i:warning:|WARN|INFO)? *`).ReplaceAllString(string(entry), "")
	text, _, _ = strings.Cut(text, " (")
	if text = strings.TrimSpace(text); !slices.Contains(*l, text) {
		*l = append(*l, text)
	}
	return len(entry), nil
}
