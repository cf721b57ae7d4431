package compose

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMerged(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.yaml": "services:\n  web:\n    image: web:${VERSION:-1}\n    ports: [\"${PORT}:80\"]\n    environment: {A: 1}\nsecrets:\n  key: {file: ./key}\n",
		"b.yaml": "services:\n  web:\n    environment: {B: \"${B}\"}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o := Options{Files: []string{filepath.Join(dir, "a.yaml"), filepath.Join(dir, "b.yaml")}, Env: []string{"PORT=8080", "B=x"}}
	for _, tt := range []struct {
		raw  bool
		want string
	}{
		{false, "secrets:\n  key:\n    file: DIR/key\nservices:\n  web:\n    environment:\n      - A=1\n      - B=x\n    image: web:1\n" +
			"    ports:\n      - mode: ingress\n        protocol: tcp\n        published: \"8080\"\n        target: 80\n"},
		{true, "secrets:\n  key:\n    file: DIR/key\nservices:\n  web:\n    environment:\n      - A=1\n      - B=${B}\n    image: web:${VERSION:-1}\n    ports:\n      - ${PORT}:80\n"},
	} {
		var out bytes.Buffer
		if err := Merged(t.Context(), &out, o, tt.raw); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(tt.want, strings.ReplaceAll(out.String(), dir, "DIR")); diff != "" {
			t.Errorf("raw %t (-want +got):\n%s", tt.raw, diff)
		}
	}
	if err := Merged(t.Context(), &bytes.Buffer{}, Options{Files: []string{filepath.Join(dir, "nosuch")}}, false); err == nil {
		t.Error("a file that is not there is no error")
	}
}

func TestAMergedFileHasNoSecret(t *testing.T) {
	file := strings.NewReader("{services: {web: {image: web, secrets: [key]}}, secrets: {key: {environment: KEY}}}")
	var out strings.Builder
	err := Merged(t.Context(), &out, Options{Files: []string{"-"}, Stdin: file, Dir: t.TempDir(), Env: []string{"KEY=hunter2"}}, false)
	if err != nil || !strings.HasPrefix(out.String(), "secrets:\n  key:\n    environment: KEY\nservices:") {
		t.Errorf("got %v:\n%s", err, &out)
	}
}
