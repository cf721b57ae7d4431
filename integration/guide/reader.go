package guide

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
)

// Reader follows pages on a site, whose last host is also the client outside the cluster.
type Reader struct {
	Dir string // the working directory on all hosts, with a copy of examples/
	// Replace maps the placeholders of a page to their values. Tokens are added as commands print them.
	Replace map[string]string
	// Setup is run before each command, by prompt. The page's export commands are added.
	Setup map[string]string

	site *harness.Site
}

// NewReader maps the addresses 192.0.2.N to those of the hosts.
func NewReader(t *testing.T, s *harness.Site) *Reader {
	t.Helper()
	r := &Reader{site: s, Dir: t.TempDir(), Replace: map[string]string{}, Setup: map[string]string{}}
	for i, h := range s.Hosts() {
		r.Replace[fmt.Sprint("192.0.2.", i+1)] = h.Addr
	}
	harness.Must(t, os.CopyFS(filepath.Join(r.Dir, "examples"), os.DirFS("../../examples")))
	return r
}

// Follow saves the files and runs the commands of a page, whose path starts at the repository's root.
func (r *Reader) Follow(t *testing.T, path string) {
	t.Helper()
	steps := readSteps(t, path)
	if len(steps) < 10 {
		t.Fatalf("found only %d steps in %s", len(steps), path)
	}
	for _, s := range steps {
		switch {
		case s.file != "":
			r.Save(t, s.file, r.expand(s.content))
		case s.command == "poweroff":
			harness.Must(t, r.host(t, s).PowerOff())
		case strings.HasPrefix(s.command, "export "):
			r.Setup[s.prompt] += r.expand(s.command) + "\n"
		default:
			r.run(t, s)
		}
	}
}

func readSteps(t *testing.T, path string) []step {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", path))
	harness.Must(t, err)
	return parse(string(page))
}

// Save writes a file to Dir, and returns its path.
func (r *Reader) Save(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(r.Dir, name)
	harness.Must(t, os.WriteFile(path, []byte(content), 0o644))
	return path
}

// host returns the host of a command, and turns it on if necessary.
func (r *Reader) host(t *testing.T, s step) *lab.Host {
	t.Helper()
	name, isNode := strings.CutSuffix(s.prompt, "#")
	if !isNode {
		return r.site.Host(len(r.site.Hosts()))
	}
	h := r.site.ByName(name)
	if !h.On() {
		harness.Boot(t, h)
	}
	return h
}

func (r *Reader) expand(text string) string {
	for placeholder, value := range r.Replace {
		text = strings.ReplaceAll(text, placeholder, value)
	}
	return text
}

var (
	queryCommand = regexp.MustCompile(`^(curl .*https:|shoal (\w+ )?(ls|ps)|.* postgres-ha times)`)
	printedToken = regexp.MustCompile(`(SHM[A-Z]+-1-)\S+`)
)

// run repeats a query until it has the page's output. Other commands must succeed at once.
func (r *Reader) run(t *testing.T, s step) {
	t.Helper()
	isQuery := queryCommand.MatchString(s.command)
	line := "timeout 600 sh -c " + harness.Quoted(r.Setup[s.prompt]+r.expand(s.command)) + " 2>&1"
	var out string
	harness.WaitFor(t, s.command, func() (string, bool) {
		var err error
		out, err = harness.Typed(t, r.host(t, s), r.Dir, line)
		for _, token := range printedToken.FindAllStringSubmatch(out, -1) {
			r.Replace[token[1]+"..."] = token[0]
		}
		want := strings.Split(r.expand(strings.Join(s.output, "\n")), "\n")
		ok := err == nil && hasLines(out, want)
		if !ok && !isQuery {
			t.Fatalf("%s %s\nwant %q, got error %v and:\n%s", s.prompt, s.command, want, err, out)
		}
		return out, ok
	})
	t.Logf("%s %s\n%s", s.prompt, s.command, out)
}

// StandIn builds an image with the name, paths and variables of an official one on every host.
func StandIn(t *testing.T, s *harness.Site, ref string, system debian.RootFS) {
	t.Helper()
	var builds errgroup.Group
	for _, h := range s.Hosts() {
		builds.Go(func() error { return BuildStandIn(t.Context(), h, ref, system) })
	}
	harness.Available(t, builds.Wait())
}

// BuildStandIn is StandIn for one host.
func BuildStandIn(ctx context.Context, h *lab.Host, ref string, system debian.RootFS) error {
	base, err := lab.DebianImage(ctx, system)
	if err != nil {
		return err
	}
	if err := h.LoadImage(ctx, base); err != nil {
		return err
	}
	dir, err := filepath.Abs(filepath.Join("..", "guide", "testdata", system.Name))
	if err != nil {
		return err
	}
	_, err = h.Run(ctx, "env", "DOCKER_BUILDKIT=0", "docker", "-H", "unix://"+h.DockerSocket(), "build", "--network", "none", "--tag", ref, dir)
	return err
}
