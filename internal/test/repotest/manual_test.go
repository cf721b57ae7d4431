package repotest

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// userPages are the manual without its reference.
func userPages(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(documents(t), func(doc string) bool {
		return path.Dir(doc) != "docs" && path.Dir(doc) != "docs/guides"
	})
}

func TestUserPagesDescribeThePresent(t *testing.T) {
	history := regexp.MustCompile(`(?i)(first|second|earlier)\s+release|feature\s+level(\s+\d|\])`)
	for _, page := range userPages(t) {
		found := history.FindString(read(t, page))
		if found != "" && page != "docs/upgrading.md" {
			t.Errorf("%s says %q; move that to docs/upgrading.md", page, found)
		}
	}
}

func TestUserPagesOpenWithASentence(t *testing.T) {
	opening := regexp.MustCompile("^# .+\n\n\\[?`?[A-Za-z]")
	for _, page := range userPages(t) {
		if !opening.MatchString(read(t, page)) {
			t.Errorf("%s must say what it is for before its first example or heading", page)
		}
	}
}

func TestGuidesAreRun(t *testing.T) {
	test := read(t, "integration/guide/guide_docker_test.go")
	for _, page := range userPages(t) {
		if path.Dir(page) == "docs/guides" && !strings.Contains(test, page) {
			t.Errorf("TestGuides does not follow %s", page)
		}
	}
}

func TestChangelogStartsWithTheVersion(t *testing.T) {
	newest := regexp.MustCompile(`\n## (\d\S+)`).FindStringSubmatch(read(t, "CHANGELOG.md"))[1]
	if !strings.Contains(read(t, "main.go"), "\nvar version = \""+newest+"\"\n") {
		t.Errorf("main.go does not have the version %s of the changelog", newest)
	}
}
