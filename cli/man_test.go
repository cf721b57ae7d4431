package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestManPages(t *testing.T) {
	dir := t.TempDir()
	if code := Run(t.Context(), Config{Args: []string{manCommand, dir}, Version: "v1"}); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	page, err := os.ReadFile(filepath.Join(dir, "shoal-stack-deploy.1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`.TH "SHOAL-STACK-DEPLOY" 1 "" "shoal v1"`, `\-c, \-\-compose\-file`, ".SH EXAMPLES", `.BR \&shoal\-stack (1)`} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %s:\n%s", want, page)
		}
	}
}
