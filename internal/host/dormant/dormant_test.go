// The tests have their own package, because their imports would delay the initialization of this one.
package dormant_test

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"shoal/internal/host/dormant"
)

func TestMain(m *testing.M) {
	if slices.Contains(os.Environ(), dormant.Env) {
		os.Stdout.Write(dormant.LastMessage())
		return
	}
	m.Run()
}

// wake runs a dormant process that gets input, and returns its last message and the trace of its initialization.
func wake(t *testing.T, input []byte) (message, trace string) {
	t.Helper()
	in, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = []string{dormant.Env, "GODEBUG=inittrace=1"}
	cmd.ExtraFiles = []*os.File{in}
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	if _, err := out.Write(input); err != nil {
		t.Error(err)
	}
	out.Close()
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &stderr)
	}
	return stdout.String(), stderr.String()
}

func TestLastWholeMessageIsKept(t *testing.T) {
	large := strings.Repeat("x", 1<<20)
	frame := func(text string) []byte { return dormant.Frame([]byte(text)) }
	for name, c := range map[string]struct {
		input []byte
		want  string
	}{
		"none":                   {nil, ""},
		"larger than the pipe":   {slices.Concat(frame("first"), frame(large)), large},
		"shorter than the first": {slices.Concat(frame(large), frame("second"), frame("third")), "third"},
		"killed in a header":     {slices.Concat(frame("first"), frame("second")[:2]), "first"},
		"killed in a message":    {slices.Concat(frame("first"), frame("second"), frame("third")[:6]), "second"},
	} {
		if got, _ := wake(t, c.input); got != c.want {
			t.Errorf("%s: got %.20q, want %.20q", name, got, c.want)
		}
	}
}

func TestProcessWaitsBeforeOtherPackagesAreInitialized(t *testing.T) {
	_, trace := wake(t, nil)
	before, _, isTraced := strings.Cut(trace, "init shoal/internal/host/dormant ")
	if !isTraced || strings.Contains(before, "init time ") || strings.Contains(before, "init os ") {
		t.Errorf("the order of initialization is:\n%s", trace)
	}
}
