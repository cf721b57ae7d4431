package compose

import (
	"strings"
	"testing"

	"shoal/cli/localfile"
)

func TestShippedFilesAreNoCiphertext(t *testing.T) {
	const age = "-----BEGIN AGE ENCRYPTED FILE-----\n"
	const asSecret = "secrets: {pw: {file: site/pw.age}}"
	for name, c := range map[string]struct{ mount, content, rest, want string }{
		"file":                    {"./site/pw.age:/pw:ro", age, "", "site/pw.age would be mounted as ciphertext"},
		"file that is a secret":   {"./site/pw.age:/pw:ro", age, asSecret, "site/pw.age would be mounted as ciphertext"},
		"directory":               {"./site:/site:ro", "$ANSIBLE_VAULT;1.1", "", "site/pw.age would be mounted as ciphertext"},
		"SOPS":                    {"./site:/site:ro", "a: ENC[AES256_GCM,data:Tr7o+w==,iv:1=,tag:k=,type:str]", "", "site/pw.age is encrypted with SOPS"},
		"Git LFS":                 {"./site:/site:ro", localfile.LFSPointer, "", "site/pw.age has a file in Git LFS"},
		"directory with a secret": {"./site:/site:ro", age, asSecret, ""},
		"text about ciphertext":   {"./site:/site:ro", "It begins with " + age, "", ""},
		"not shipped":             {"./site:/site", age, "", ""},
	} {
		files := map[string]string{"compose.yaml": "services:\n web: {image: web, volumes: ['" + c.mount + "']}\n" + c.rest, "site/pw.age": c.content}
		_, err := loadDir(t, files, Options{Decrypt: func([]byte) ([]byte, error) { return []byte("plain"), nil }})
		switch {
		case c.want == "" && err == nil:
		case c.want == "", err == nil, !strings.Contains(err.Error(), "compose.yaml:2: services.web.volumes: "+c.want):
			t.Errorf("%s: %v; want %q", name, err, c.want)
		}
	}
}
