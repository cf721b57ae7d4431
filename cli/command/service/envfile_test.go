package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func readEnvText(t *testing.T, text string) ([]string, error) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "env")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return readEnvFiles([]string{name})
}

func TestEnvFilesAsEditorsSaveThem(t *testing.T) {
	for _, text := range []string{"B=1\nA=2", "\uFEFFB=1\r\n# c\r\nA=2\r\n", "\xff\xfeB\x00=\x001\x00\r\x00\n\x00A\x00=\x002\x00"} {
		if env, err := readEnvText(t, text); err != nil || !slices.Equal(env, []string{"B=1", "A=2"}) {
			t.Errorf("%q: got %q, %v", text, env, err)
		}
	}
}

func TestInvalidEnvFileIsNotQuoted(t *testing.T) {
	_, err := readEnvText(t, "A=1\n=sesame\n")
	if message := fmt.Sprint(err); !strings.Contains(message, "line 2") || strings.Contains(message, "sesame") {
		t.Errorf("got %v", err)
	}
}
