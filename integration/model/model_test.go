package model

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"shoal/internal/test/tiertest"
)

// TestSeeds runs MODEL_SEEDS generated scripts of MODEL_STEPS steps, from the seed MODEL_SEED.
func TestSeeds(t *testing.T) {
	first := setting(t, "MODEL_SEED", 1)
	for seed := first; seed < first+setting(t, "MODEL_SEEDS", 8); seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			s := generate(uint64(seed), setting(t, "MODEL_STEPS", 24)) //nolint:gosec // any number will do
			f := play(t, s)
			if f == nil {
				return
			}
			t.Logf("seed %d, step %d of %d: %s: %s", seed, f.step, len(s), f.invariant, f.message)
			s = s[:min(f.step, len(s))]
			if setting(t, "MODEL_SHRINK", 1) != 0 {
				s, f = minimize(t, s, f)
			}
			fail(t, s, f)
		})
	}
}

// TestScripts replays the scripts that once found a fault, or the file MODEL_SCRIPT.
func TestScripts(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	if path := os.Getenv("MODEL_SCRIPT"); path != "" {
		paths = []string{path}
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			text, readErr := os.ReadFile(path)
			s, err := parseScript(string(text))
			if err := errors.Join(readErr, err); err != nil {
				t.Fatal(err)
			}
			if f := play(t, s); f != nil {
				fail(t, s, f)
			}
		})
	}
}

func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	if os.Getenv(name) == "" {
		return otherwise
	}
	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func minimize(t *testing.T, s script, f *failure) (script, *failure) {
	t.Helper()
	s = shrink(s, func(shorter script) bool {
		again := play(t, shorter)
		if again == nil || again.invariant != f.invariant {
			return false
		}
		f = again
		return true
	})
	return s, f
}

func fail(t *testing.T, s script, f *failure) {
	t.Helper()
	t.Errorf("transcript:\n%s\nviolated: %s: %s\n\nSave this script and run `make model SCRIPT=FILE`:\n%s\n",
		f.transcript, f.invariant, f.message, s)
}

// play runs a script on a new cluster, and returns its first failure or nil.
func play(t *testing.T, s script) *failure {
	t.Helper()
	dir, r := workDir(t), &report{}
	defer os.RemoveAll(dir)
	synctest.Test(t, func(t *testing.T) {
		runCluster(t.Context(), dir, r, func(c *cluster) {
			c.observe()
			for _, step := range s {
				if c.failed() != nil {
					return
				}
				c.beginStep(step)
				words := strings.Fields(step)
				findAction(words[0]).run(c, words[1:])
				c.observe()
			}
			c.checkRecovery()
		})
	})
	if os.Getenv("MODEL_LOG") != "" && r.failed() == nil {
		fmt.Fprint(t.Output(), r.transcript.String())
	}
	return r.failed()
}

// workDir is in memory if possible, because the agent flushes the whole file system after each copy.
func workDir(t *testing.T) string {
	t.Helper()
	_, noRsync := exec.LookPath("rsync")
	_, noRestic := exec.LookPath("restic")
	if os.Geteuid() != 0 || noRsync != nil || noRestic != nil {
		tiertest.Unavailable(t, errors.New("the volume agent needs root, rsync and restic"))
	}
	dir, err := os.MkdirTemp("/dev/shm", "shoal-model") //nolint:usetesting // see above
	if err != nil {
		return t.TempDir()
	}
	return dir
}
