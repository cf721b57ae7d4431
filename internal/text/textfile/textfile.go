// Package textfile decodes text as editors save it.
package textfile

import (
	"bytes"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode removes a byte order mark, and converts the UTF-16 that it announces. Other bytes stay as they are.
func Decode(data []byte) []byte {
	if rest, hasMark := bytes.CutPrefix(data, []byte("\uFEFF")); hasMark {
		return rest // the decoder would replace invalid bytes
	}
	decoded, _, err := transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), data)
	if err != nil {
		return data
	}
	return decoded
}

// ToUTF8 is Decode that also converts the line endings CRLF and CR.
func ToUTF8(data []byte) []byte {
	data = Decode(data)
	if !bytes.Contains(data, []byte("\n")) {
		return bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
}
