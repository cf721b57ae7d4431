package ingress

import (
	"testing"

	"golang.org/x/crypto/bcrypt"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

func TestUsersAsEditorsSaveThem(t *testing.T) {
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	text := "zoë:" + string(hash) + "\r\nbob:" + string(hash) + "\r\n"
	for name, saved := range map[string]encoding.Encoding{
		"UTF-8":                unicode.UTF8,
		"byte order mark":      unicode.UTF8BOM,
		"UTF-16 little endian": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16 big endian":    unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		file, _ := saved.NewEncoder().Bytes([]byte(text))
		users, err := ParseUsers(file)
		if err != nil || len(users) != 2 || string(users["zoë"]) != string(hash) {
			t.Errorf("%s: got %q, %v", name, users, err)
		}
	}
}
