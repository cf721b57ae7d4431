package specdiff

import (
	"fmt"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/core/sensitive"
)

func TestOrderedListsAreComparedAsAWhole(t *testing.T) {
	for path, spec := range map[string]func(...string) any{
		"Command":          func(w ...string) any { return swarm.ContainerSpec{Command: w} },
		"Args":             func(w ...string) any { return swarm.ContainerSpec{Args: w} },
		"Healthcheck.Test": func(w ...string) any { return swarm.ContainerSpec{Healthcheck: &container.HealthConfig{Test: w}} },
		"Liveness.Exec":    func(w ...string) any { return runspec.Probes{Liveness: &runspec.Probe{Exec: w}} },
		"PreStop[0].Cmd":   func(w ...string) any { return runspec.Spec{PreStop: []runspec.Hook{{Cmd: w}}} },
		"Nameservers":      func(w ...string) any { return swarm.DNSConfig{Nameservers: w} },
	} {
		from := spec("talk", "20", "3")
		for want, to := range map[string]any{
			"[]": from,
			"[~ " + path + ": talk 20 3 -> talk 3 20]":    spec("talk", "3", "20"),
			"[~ " + path + ": talk 20 3 -> talk '20 3']":  spec("talk", "20 3"),
			"[~ " + path + ": talk 20 3 -> talk 20 3 '']": spec("talk", "20", "3", ""),
			"[- " + path + ": talk 20 3]":                 spec(),
		} {
			if got := fmt.Sprint(Masker{}.fields(Lines(from, to), nil)); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
	if got := Lines(swarm.ContainerSpec{Env: []string{"A=1", "B=2"}}, swarm.ContainerSpec{Env: []string{"B=2", "A=1"}}); len(got) > 0 {
		t.Errorf("reordered variables: %v", got)
	}
}

func TestCommandLinesQuoteNoPlaceholder(t *testing.T) {
	lines := Lines(swarm.ContainerSpec{}, swarm.ContainerSpec{Args: []string{sensitive.Hidden, sensitive.Changed, "it's mine", "-v"}})
	got := []string{lines[0].Text(), NewMasker(appspec.Content{Sensitive: []string{"it's mine"}}).value(lines[0])}
	const start = "(hidden) (hidden) (changed) "
	if want := []string{start + `'it'\''s mine' -v`, start + "(hidden) -v"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
