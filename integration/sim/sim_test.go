package sim

import (
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"

	"golang.org/x/sync/errgroup"

	"shoal/internal/test/tiertest"
)

// number reads a count from the environment.
func number(t testing.TB, name string, otherwise int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s=%s is no number", name, text)
	}
	return n
}

// here plays a run in a bubble of this process.
func (r run) here(t *testing.T) (b *breach) {
	t.Helper()
	synctest.Test(t, func(*testing.T) { b = play(r.seed, r.size, r.script) })
	return b
}

func read(t *testing.T, path string) run {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := parseRun(string(text))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return r
}

// What has happened before, and a little of everything. A script that a seed was
// shortened to belongs here once what it found is mended.
func TestScripts(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("%d scripts, %v", len(paths), err)
	}
	for _, path := range paths {
		if b := read(t, path).here(t); b != nil {
			t.Errorf("%s: %s\n%s", path, b.what, b.notes)
		}
	}
}

// Whatever happens, the rules hold. It is for make sim: SIM_SEED picks the first seed, SIM_SEEDS how
// many there are; SIM_SCRIPT names a script to play in place of a drawn one.
func TestSeeds(t *testing.T) {
	tiertest.FullOnly(t)
	if path := os.Getenv("SIM_SCRIPT"); path != "" {
		judge(t, read(t, path))
		return
	}
	n := size{managers: number(t, "SIM_MANAGERS", 0), workers: number(t, "SIM_WORKERS", 0), services: number(t, "SIM_SERVICES", 0), events: number(t, "SIM_EVENTS", 200)}
	first := number(t, "SIM_SEED", 1)
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for seed := first; seed < first+number(t, "SIM_SEEDS", 10); seed++ {
		g.Go(func() error { judge(t, drawRun(uint64(seed), n)); return nil })
	}
	_ = g.Wait() // there are none
}

// judge plays a run, and shortens it if it breaks a rule.
func judge(t *testing.T, r run) {
	t.Helper()
	b := r.apart()
	if b == nil {
		t.Logf("seed %d: %d events", r.seed, len(r.script))
		return
	}
	t.Logf("seed %d: %s", r.seed, b.what)
	events := len(r.script)
	r.script = shorten(r.script, number(t, "SIM_TRIES", 60), func(s script) bool {
		again := run{r.seed, r.size, s}.apart()
		if again == nil || again.rule() != b.rule() {
			return false
		}
		b = again
		return true
	})
	t.Errorf("seed %d: %s\nThe shortest script found that does this has %d of %d events:\n%s\nIts end:\n%s", r.seed, b.what, len(r.script), events, r, b.notes)
}
