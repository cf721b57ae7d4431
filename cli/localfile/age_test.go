package localfile

import (
	"errors"
	"io"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"
)

func TestFilesAsEditorsSaveThem(t *testing.T) {
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // most users have such a key
	if err != nil {
		t.Fatal(err)
	}
	var file strings.Builder
	armored := armor.NewWriter(&file)
	w, err := age.Encrypt(armored, identity.Recipient())
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.WriteString(w, "secret \n")
	if err := errors.Join(err, w.Close(), armored.Close()); err != nil {
		t.Fatal(err)
	}
	for _, ending := range []string{"\n", "\r\n", " \n"} {
		key, err := ParseAgeKey(strings.ReplaceAll("# comment\n\n"+identity.String()+"\n", "\n", ending))
		if err != nil {
			t.Fatalf("a key with %q: %v", ending, err)
		}
		plaintext, err := key.Decrypt([]byte("\ufeff" + strings.ReplaceAll(file.String(), "\n", ending)))
		if string(plaintext) != "secret \n" {
			t.Errorf("a file with %q: %q, %v", ending, plaintext, err)
		}
	}
}
