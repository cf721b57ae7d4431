package localfile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"shoal/internal/text/textfile"
)

// These begin a file that stands for one in Git LFS, and one that git-crypt has encrypted.
const (
	LFSPointer     = "version https://git-lfs.github.com/spec/v1\noid sha256:"
	GitCryptHeader = "\x00GITCRYPT\x00"
)

// ContentError is about a file that was read.
type ContentError struct{ error }

// ContentErrorf returns a ContentError.
func ContentErrorf(format string, args ...any) error {
	return ContentError{fmt.Errorf(format, args...)}
}

// CheckContent refuses data that has something else in the place of a file. It may be an archive.
func CheckContent(name string, data []byte) error {
	isPointer := bytes.Contains(data, []byte(LFSPointer)) || bytes.Contains(data, []byte(strings.ReplaceAll(LFSPointer, "\n", "\r\n")))
	switch {
	case IsSOPS(data):
		return ContentErrorf(`%s is encrypted with SOPS, which is not supported: convert its file with "sops -d FILE | age -a -r RECIPIENT > FILE.age"`, name)
	case bytes.Contains(data, []byte(GitCryptHeader)):
		return ContentErrorf(`%s is encrypted with git-crypt, which is not supported: convert its file with "age -a -r RECIPIENT FILE > FILE.age"`, name)
	case isPointer:
		return ContentErrorf("%s has a file in Git LFS, which is not supported: commit the file itself, or put it in an image", name)
	}
	return nil
}

// IsCiphertext recognizes that of age and of other tools.
func IsCiphertext(data []byte) bool {
	text := bytes.TrimSpace(textfile.ToUTF8(data))
	begins := func(header string) bool { return bytes.HasPrefix(text, []byte(header)) }
	headers := []string{"age-encryption.org/v1\n", "-----BEGIN AGE ENCRYPTED FILE-----", "-----BEGIN PGP MESSAGE-----", "$ANSIBLE_VAULT;"}
	return slices.ContainsFunc(headers, begins)
}

// CheckDecrypted refuses ciphertext.
func CheckDecrypted(name string, data []byte) error {
	if IsCiphertext(data) {
		return ContentErrorf("%s would be deployed as ciphertext: secrets, env files and values are decrypted if they are named *.age, "+
			"and you pass --age-key; if the application decrypts it, use an external secret", name)
	}
	return nil
}
