package model

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
)

// A script has one step a line: the name of an action, and its arguments.
type script []string

func (s script) String() string { return strings.Join(s, "\n") }

// parseScript skips empty lines and comments.
func parseScript(text string) (s script, _ error) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		a := findAction(words[0])
		if a.run == nil || len(words)-1 < len(strings.Fields(strings.TrimSuffix(a.params, "DETACH"))) {
			return nil, fmt.Errorf("step %q: unknown action or missing arguments", line)
		}
		s = append(s, strings.Join(words, " "))
	}
	return s, nil
}

func findAction(name string) action {
	for _, a := range actions() {
		if a.name == name {
			return a
		}
	}
	return action{}
}

// generator draws a script. Each one has few workloads and a part of the actions, so that these meet often.
type generator struct {
	*rand.Rand
	script script
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func generate(seed uint64, steps int) script {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	names := append(slices.Sorted(maps.Keys(workloads())), "db", "db") // a standby takes part in the most operations
	names = slices.Compact([]string{pick(g, names...), pick(g, names...)})
	if only := os.Getenv("MODEL_WORKLOAD"); only != "" {
		names = []string{only}
	}
	type choice struct {
		action
		workload string
	}
	var choices []choice
	for _, a := range actions() {
		enabled := g.IntN(2) == 0
		for _, name := range names {
			if enabled && (a.fits == nil || a.fits(workloads()[name])) {
				choices = append(choices, slices.Repeat([]choice{{a, name}}, a.weight)...)
			}
		}
	}
	for _, name := range names {
		g.script = append(g.script, "deploy add "+name)
		if workloads()[name].job {
			g.script = append(g.script, "run-job "+name)
		}
	}
	g.script = append(g.script, "wait 20s")
	for len(g.script) < steps && len(choices) > 0 {
		next := pick(g, choices...)
		prepared := slices.ContainsFunc(g.script, func(step string) bool { return strings.HasPrefix(step+" ", next.after+" ") })
		if next.after != "" && !prepared {
			choices = append(choices, slices.Repeat([]choice{next}, len(choices)/10)...)
			next.action = findAction(next.after)
		}
		g.add(next.action, next.workload)
		if g.IntN(3) == 0 {
			g.add(findAction("wait"), "")
		}
	}
	return g.script
}

func (g *generator) add(a action, workload string) {
	step := a.name
	for param := range strings.FieldsSeq(a.params) {
		step += " " + g.argument(param, workload)
	}
	g.script = append(g.script, strings.TrimSpace(step))
}

func (g *generator) argument(param, workload string) string {
	switch param {
	case "VOLUME":
		if n := workloads()[workload].replicas; n > 1 {
			return fmt.Sprint(workload, ".", 1+g.IntN(n))
		}
		return workload
	case "EDIT":
		return pick(g, edits()...)
	case "REPLICAS":
		return pick(g, "0", "1", "1", "2", "3")
	case "DISTANCE":
		return pick(g, "near", "far")
	case "DIRECTION":
		return pick(g, "in", "out", "both")
	case "VICTIM":
		return pick(g, victims()...)
	case "FAULT":
		return pick(g, slices.Sorted(maps.Keys(driverFaultSetters()))...)
	case "MOMENT":
		return pick(g, moments()...)
	case "PERCENT":
		return pick(g, "-5", "5")
	case "AFTER":
		return pick(g, "none", "15s", "30s", "70s")
	case "DETACH":
		return pick(g, "", "", "detach")
	case "DURATION":
		return pick(g, "1s", "3s", "3s", "15s", "15s", "15s", "30s", "70s", "200s")
	default:
		return workload
	}
}

// shrink removes ever smaller runs of steps for as long as the script still fails.
func shrink(s script, fails func(script) bool) script {
	for size := max(len(s)/4, 1); size > 0; size /= 2 {
		for end := len(s); end > 0; end -= size {
			shorter := slices.Delete(slices.Clone(s), max(end-size, 0), end)
			if fails(shorter) {
				s = shorter
			}
		}
	}
	return s
}
