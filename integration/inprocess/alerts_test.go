package inprocess

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	yaml "go.yaml.in/yaml/v4"

	"shoal/integration/harness"
)

// rule is an alert of docs/alerts.yaml.
type rule struct {
	Alert, Expr, For    string
	Labels, Annotations map[string]string
}

func rules(t *testing.T) []rule {
	t.Helper()
	text, err := os.ReadFile("../../docs/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Name  string
			Rules []rule
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil || len(file.Groups) != 1 {
		t.Fatalf("%d groups, %v", len(file.Groups), err)
	}
	return file.Groups[0].Rules
}

var (
	selector  = regexp.MustCompile(`\b((?:shoal|process|go)_\w+)(?:\{(\w+)(=~?)"([^"]*)"\})?`)
	grouping  = regexp.MustCompile(`by \(([^)]*)\)`)
	threshold = regexp.MustCompile(`(==|<=|>=|<|>) [0-9.]+( and |$)|> 4 \* shoal_\w+ \+ [0-9]+$`)
	series    = regexp.MustCompile(`(?m)^([a-z_]+)(?:\{(.*)\})? `)
	label     = regexp.MustCompile(`(\w+)="`)
)

// absent are metrics that a cluster in one process does not have, with their labels:
// clocks are compared after a minute, only real nodes have a data plane, and it has no problems.
func absent() map[string][]string {
	return map[string][]string{
		"shoal_manager_clock_offset_seconds": {"manager"}, "shoal_overlay_repairs_total": {"instance"},
		"shoal_problems": {"kind", "severity", "stack", "object"},
	}
}

// Every alert is over metrics and labels that a manager really has. Whether
// Prometheus can read the expressions is looked at as far as names, labels,
// brackets and the threshold at the end go: its parser has over a hundred modules.
func TestAlertsAreAboutMetricsThatThereAre(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	harness.Create(t, m.api, harness.Spec("web", 1))
	if _, err := m.api.NetworkCreate(t.Context(), "front", network.CreateOptions{Driver: "overlay"}); err != nil {
		t.Fatal(err)
	}
	var known map[string][]string
	harness.WaitFor(t, "metrics of a network", func() (string, bool) {
		known = absent()
		for _, s := range series.FindAllStringSubmatch(string(m.metrics()), -1) {
			known[s[1]] = append(known[s[1]], "instance", "job") // Prometheus adds them
			for _, l := range label.FindAllStringSubmatch(s[2], -1) {
				known[s[1]] = append(known[s[1]], l[1])
			}
		}
		return fmt.Sprint(len(known), " metrics"), known["shoal_allocator_addresses_used"] != nil && known["shoal_api_requests_total"] != nil
	})
	all := rules(t)
	if len(all) < 30 {
		t.Fatalf("only %d alerts", len(all))
	}
	names := map[string]bool{}
	for _, r := range all {
		if r.Annotations["runbook"] == "" { // internal/test/repotest checks the link
			t.Errorf("%s has no runbook", r.Alert)
		}
		if err := r.check(known); err != nil || names[r.Alert] {
			t.Errorf("%s, %s: %v; twice: %v", r.Alert, r.Expr, err, names[r.Alert])
		}
		names[r.Alert] = true
	}
	for _, wrong := range []string{
		"shoal_nothing > 0", `shoal_manager_nodes{colour="red"} > 0`, "(shoal_manager_voters > 0", "shoal_manager_voters", "sum by (colour) (shoal_manager_voters) > 0", "1 > 0",
	} {
		r := all[0]
		if r.Expr = wrong; r.check(known) == nil {
			t.Errorf("%s passes", wrong)
		}
	}
}

func (r rule) check(known map[string][]string) error {
	used := selector.FindAllStringSubmatch(r.Expr, -1)
	if len(used) == 0 || !threshold.MatchString(r.Expr) {
		return fmt.Errorf("want a metric and a threshold")
	}
	if strings.Count(r.Expr, "(") != strings.Count(r.Expr, ")") || strings.Count(r.Expr, "[") != strings.Count(r.Expr, "]") {
		return fmt.Errorf("a bracket is missing")
	}
	var labels []string
	for _, s := range used {
		if known[s[1]] == nil {
			return fmt.Errorf("there is no metric %s", s[1])
		}
		if s[2] != "" && !slices.Contains(known[s[1]], s[2]) {
			return fmt.Errorf("%s has no label %s", s[1], s[2])
		}
		labels = append(labels, known[s[1]]...)
	}
	for _, g := range grouping.FindAllStringSubmatch(r.Expr, -1) {
		for by := range strings.SplitSeq(g[1], ", ") {
			if !slices.Contains(labels, by) {
				return fmt.Errorf("nothing there has a label %s", by)
			}
		}
	}
	if r.For != "" {
		if _, err := time.ParseDuration(r.For); err != nil {
			return err
		}
	}
	if slices.Contains([]string{r.Annotations["summary"], r.Annotations["description"], r.Annotations["runbook"]}, "") {
		return errors.New("want a summary, a description and a runbook")
	}
	if s := r.Labels["severity"]; s != "warn" && s != "page" {
		return fmt.Errorf("severity %q", s)
	}
	return nil
}
