//go:build docker

package compat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"shoal/internal/test/tiertest"
)

// TestOtherClientsAnswerAsWithSwarm runs one program for each client on both
// clusters. Each cleans up behind it: they share the labs.
func TestOtherClientsAnswerAsWithSwarm(t *testing.T) {
	tiertest.FullOnly(t)
	for _, argv := range [][]string{{"/usr/bin/python3", "-c", "import docker"}, {"docker-compose", "version"}} {
		if out, err := exec.CommandContext(t.Context(), argv[0], argv[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v: %s (make setup installs what is missing)", argv, err, out)
		}
	}
	judged(t, func(t *testing.T, live bool) (faults []string) {
		p := newPair(t, live, clients(t)["28"])
		known := readDifferences(t, "testdata/differences.txt", "testdata/clients/differences.txt")
		for _, c := range []struct {
			name string
			run  program
		}{
			{"form", table(readTable(t, "testdata/clients/form.txt"))},
			{"go", goProgram},
			{"python", pythonProgram},
			{"compose", table(readTable(t, "testdata/clients/compose.txt"))},
		} {
			faults = append(faults, p.compare(t, c.name, known, c.run)...)
		}
		return faults
	})
}

// pythonProgram is testdata/clients/sdk.py with Debian's python3-docker. It prints one
// line of JSON for each call.
func pythonProgram(t *testing.T, d *side) ([]heard, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/clients/sdk.py")
	cmd.Env = append(os.Environ(), "DOCKER_HOST=unix://"+d.sockets[0])
	for name, value := range d.env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, stderr.String())
	}
	notes, wrong := readNotes(t, d, out)
	return notes, errors.Join(err, wrong)
}

func readNotes(t *testing.T, d *side, out []byte) ([]heard, error) {
	t.Helper()
	var notes []heard
	for calls := json.NewDecoder(bytes.NewReader(out)); calls.More(); {
		var said struct {
			Step   string          `json:"step"`
			Result json.RawMessage `json:"result"`
			Error  string          `json:"error"`
			How    []string        `json:"how"`
		}
		if err := calls.Decode(&said); err != nil {
			return notes, err
		}
		notes = append(notes, d.note(t, said.Step, said.How, answer{out: string(said.Result), err: said.Error}))
	}
	return notes, nil
}

// note is what a program was told by one call. How are directives as those of
// the tables.
func (d *side) note(t *testing.T, name string, how []string, a answer) heard {
	t.Helper()
	s := step{where: name}
	for _, line := range how {
		parseDirective(t, name, &s, line)
	}
	return d.normal.hear(s, a)
}
