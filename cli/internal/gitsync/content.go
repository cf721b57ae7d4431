package gitsync

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"shoal/cli/internal/agefile"
	"shoal/cli/internal/localfile"
)

// These begin a file that stands for one in Git LFS, and one that git-crypt has encrypted.
const (
	lfsPointer     = "version https://git-lfs.github.com/spec/v1\noid sha256:"
	gitCryptHeader = "\x00GITCRYPT\x00"
)

// contentError is about a file that was read.
type contentError struct{ error }

func contentErrorf(format string, args ...any) error {
	return contentError{fmt.Errorf(format, args...)}
}

// checkContent refuses data that has something else in the place of a file. It may be an archive.
func checkContent(name string, data []byte) error {
	isPointer := bytes.Contains(data, []byte(lfsPointer)) || bytes.Contains(data, []byte(strings.ReplaceAll(lfsPointer, "\n", "\r\n")))
	switch {
	case agefile.IsSOPS(data):
		return contentErrorf(`%s is encrypted with SOPS, which is not supported: convert its file with "sops -d FILE | age -a -r RECIPIENT > FILE.age"`, name)
	case bytes.Contains(data, []byte(gitCryptHeader)):
		return contentErrorf(`%s is encrypted with git-crypt, which is not supported: convert its file with "age -a -r RECIPIENT FILE > FILE.age"`, name)
	case isPointer:
		return contentErrorf("%s has a file in Git LFS, which is not supported: commit the file itself, or put it in an image", name)
	}
	return nil
}

// isCiphertext recognizes that of age and of other tools.
func isCiphertext(data []byte) bool {
	text := bytes.TrimSpace(localfile.ToUTF8(data))
	begins := func(header string) bool { return bytes.HasPrefix(text, []byte(header)) }
	headers := []string{"age-encryption.org/v1\n", "-----BEGIN AGE ENCRYPTED FILE-----", "-----BEGIN PGP MESSAGE-----", "$ANSIBLE_VAULT;"}
	return slices.ContainsFunc(headers, begins)
}

func checkDecrypted(name string, data []byte) error {
	if isCiphertext(data) {
		return contentErrorf("%s would be deployed as ciphertext: a source decrypts secrets, env files and values that are named *.age, "+
			"if it has their key from --age-key; if the application decrypts it, use an external secret", name)
	}
	return nil
}
