//go:build docker

package smoke

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestTutorial runs the console blocks of the tutorial on three fresh hosts. A
// line "h1# command" runs on h1, and the lines below it must be in its output.
func TestTutorial(t *testing.T) {
	t.Parallel()
	steps := tutorialSteps(t)
	s := harness.NewSite(t, 3)
	for _, h := range s.Hosts() {
		harness.AsInstalled(t, h)
	}
	checkout := t.TempDir()
	example := filepath.Join(checkout, "examples/guestbook")
	harness.Must(t, os.CopyFS(example, os.DirFS("../../examples/guestbook")))
	harness.Must(t, lab.Build(t.Context(), "shoal/examples/guestbook", filepath.Join(example, "rootfs/guestbook")))

	token, tokenPattern := "", regexp.MustCompile(`SHMTKN-\S+`)
	for _, step := range steps {
		line := strings.NewReplacer("SHMTKN-1-...", token, "192.0.2.1", s.Host(1).Addr).Replace(step.command)
		harness.WaitFor(t, step.command+" to print "+strings.Join(step.output, ", "), func() (string, bool) {
			out, err := harness.Typed(t, s.ByName(step.host), checkout, "timeout 600 sh -c "+harness.Quoted(line))
			t.Logf("%s# %s\n%s", step.host, step.command, out)
			harness.Must(t, err)
			if printed := tokenPattern.FindString(out); printed != "" {
				token = printed
			}
			return out, step.matches(out)
		})
	}
}

type tutorialStep struct {
	host, command string
	output        []string
}

func (s tutorialStep) matches(out string) bool {
	for _, line := range s.output {
		if !strings.Contains(out, line) {
			return false
		}
	}
	return true
}

func tutorialSteps(t *testing.T) []tutorialStep {
	t.Helper()
	page, err := os.ReadFile("../../docs/getting-started.md")
	harness.Must(t, err)
	var steps []tutorialStep
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)\n```").FindAllStringSubmatch(string(page), -1) {
		for line := range strings.SplitSeq(block[1], "\n") {
			if host, command, found := strings.Cut(line, "# "); found {
				steps = append(steps, tutorialStep{host: host, command: command})
			} else {
				last := &steps[len(steps)-1]
				last.output = append(last.output, line)
			}
		}
	}
	if len(steps) < 10 {
		t.Fatalf("found only %d commands in the tutorial", len(steps))
	}
	return steps
}
