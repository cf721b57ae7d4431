package volumerpc

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"shoal/internal/apierr"
	"shoal/internal/text/textfile"
)

// SetPassword reads a password file. An error names the source, and does not quote the content.
//
// restic drops a byte order mark, decodes UTF-16 and trims white space. Version 1.0 only trimmed, and its
// repositories open only with that password. Where the two differ, the node tries FilePassword and then Password.
func (r *Repository) SetPassword(file []byte, source string) error {
	decoded := bytes.TrimSpace(textfile.Decode(file))
	switch {
	case bytes.IndexByte(decoded, 0) >= 0:
		return apierr.Invalid("%s is not text; save the password as UTF-8", source)
	case len(decoded) == 0:
		return apierr.Invalid("%s is empty", source)
	}
	r.Password = strings.TrimSpace(string(file))
	if strings.ContainsRune(r.Password, 0) { // no repository can have it
		r.Password = string(decoded)
	}
	if r.Password != string(decoded) || !utf8.Valid(decoded) { // JSON replaces invalid bytes in a string
		r.FilePassword = decoded
	}
	return nil
}
