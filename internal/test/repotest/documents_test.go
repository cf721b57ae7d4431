package repotest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func documents(t *testing.T) []string {
	t.Helper()
	var found []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md"} {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			found = append(found, strings.TrimPrefix(filepath.ToSlash(path), root+"/"))
		}
	}
	if len(found) < 5 {
		t.Fatalf("only %d documents found", len(found))
	}
	return found
}

func TestLinksInDocumentsResolve(t *testing.T) {
	link := regexp.MustCompile(`(?:\]\(|runbook: )([^)\s]+)`)
	for _, doc := range append(documents(t), "docs/alerts.yaml") {
		for _, m := range link.FindAllStringSubmatch(read(t, doc), -1) {
			target, anchor, _ := strings.Cut(m[1], "#")
			if strings.Contains(target, "://") {
				continue
			}
			path := doc
			if target != "" {
				path = filepath.Join(filepath.Dir(doc), target)
			}
			if _, err := os.Stat(filepath.Join(root, path)); err != nil {
				t.Errorf("%s links to %s, which is not there", doc, m[1])
				continue
			}
			if anchor != "" && !slices.Contains(anchors(read(t, path)), anchor) {
				t.Errorf("%s links to %s, which has no such heading", doc, m[1])
			}
		}
	}
}

// anchors are the names under which a document's headings can be linked.
func anchors(doc string) []string {
	var names []string
	drop := regexp.MustCompile(`[^a-z0-9 _-]`)
	for line := range strings.Lines(doc) {
		if heading, ok := strings.CutPrefix(strings.TrimLeft(line, "#"), " "); ok && strings.HasPrefix(line, "#") {
			name := drop.ReplaceAllString(strings.ToLower(strings.TrimSpace(heading)), "")
			names = append(names, strings.ReplaceAll(name, " ", "-"))
		}
	}
	return names
}

func TestEveryPageIsLinked(t *testing.T) {
	linked := map[string]bool{"README.md": true}
	for _, index := range []string{"README.md", "CONTRIBUTING.md", "docs/adr/README.md", "docs/reference/README.md"} {
		for _, m := range regexp.MustCompile(`\]\(([^)#]+)`).FindAllStringSubmatch(read(t, index), -1) {
			linked[filepath.Join(filepath.Dir(index), m[1])] = true
		}
	}
	for _, doc := range documents(t) {
		if !linked[doc] {
			t.Errorf("%s is not listed in README.md, CONTRIBUTING.md or an index of docs", doc)
		}
	}
}

// An integration test runs the first command block of each recovery procedure.
func TestRunbooksAreRun(t *testing.T) {
	var tests strings.Builder
	for _, path := range tracked(t) {
		if strings.HasPrefix(path, "integration/") && strings.HasSuffix(path, "_test.go") {
			tests.WriteString(read(t, path))
		}
	}
	sections := strings.Split(read(t, "docs/disaster-recovery.md"), "\n## ")[1:]
	if len(sections) < 6 {
		t.Fatalf("only %d procedures found", len(sections))
	}
	for _, section := range sections {
		heading, _, _ := strings.Cut(section, "\n")
		if strings.Contains(section, "```") && !strings.Contains(tests.String(), fmt.Sprintf("follow(%q", heading)) {
			t.Errorf("no integration test calls follow(%q)", heading)
		}
	}
}

func TestDecisionsAreNumberedAndComplete(t *testing.T) {
	paths, err := filepath.Glob(filepath.Join(root, "docs/adr/[0-9]*.md"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("%d decisions, err %v", len(paths), err)
	}
	last := "0000" // decisions under way have numbers already, so there may be gaps for a while
	for _, path := range paths {
		name := filepath.Base(path)
		number, _, _ := strings.Cut(name, "-")
		if !regexp.MustCompile(`^\d{4}$`).MatchString(number) || number <= last {
			t.Errorf("%s should begin with a number of four digits above %s: none is used twice", name, last)
		}
		last = number
		text := read(t, "docs/adr/"+name)
		for _, part := range []string{"## Context", "## Decision", "## Consequences"} {
			if !strings.Contains(text, part) {
				t.Errorf("%s has no part %q", name, part)
			}
		}
	}
}

func TestEveryDirectDependencyIsExplained(t *testing.T) {
	explained := read(t, "docs/contributing/dependencies.md")
	require := regexp.MustCompile(`^\t([a-z][^ ]+) v[^ ]+$`)
	for line := range strings.Lines(read(t, "go.mod")) {
		if m := require.FindStringSubmatch(strings.TrimRight(line, "\n")); m != nil && !strings.Contains(explained, "`"+m[1]+"`") {
			t.Errorf("go.mod requires %s, which is missing from docs/contributing/dependencies.md", m[1])
		}
	}
}

func TestEveryTargetOfTheMakefileHasHelp(t *testing.T) {
	makefile := read(t, "Makefile")
	target := regexp.MustCompile(`(?m)^([a-z][a-z0-9-]*):([^=\n]*|.*## .*)$`)
	var names []string
	for _, m := range target.FindAllStringSubmatch(makefile, -1) {
		names = append(names, m[1])
		if !strings.Contains(m[2], "## ") {
			t.Errorf("target %s has no ## line for make help", m[1])
		}
		if !strings.Contains(makefile, " "+m[1]+" ") && !strings.Contains(makefile, " "+m[1]+"\n") {
			t.Errorf("target %s is not in .PHONY", m[1])
		}
	}
	for _, want := range []string{"help", "setup", "build", "fmt", "lint", "test", "race", "integration", "docker", "bench", "demo", "lab", "lab-down", "check"} {
		if !slices.Contains(names, want) {
			t.Errorf("the Makefile has no target %s", want)
		}
	}
}

func TestDocumentsKeepTheirLength(t *testing.T) {
	if n := strings.Count(read(t, "ARCHITECTURE.md"), "\n"); n > 150 {
		t.Errorf("ARCHITECTURE.md has %d lines, more than 150: it is a map, not the land", n)
	}
}

func TestRepositoryStandsAlone(t *testing.T) {
	// split, so that this file passes
	words := []string{"../" + "shared", "/" + "work/", "tool " + "library", "lorem " + "ipsum"}
	for _, path := range tracked(t) {
		b, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			continue // deleted, and not yet committed
		}
		for _, word := range words {
			if strings.Contains(string(b), word) {
				t.Errorf("%s mentions %q: the repository stands alone", path, word)
			}
		}
	}
}
