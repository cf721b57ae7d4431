package upgradenote

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"shoal/api"
	"shoal/api/client"
	"shoal/raftstore/state"
)

func TestPage(t *testing.T) {
	const file = "../../../../docs/upgrading.md"
	const marker = "<!-- make golden generates the rest of this page from cli/internal/provision/upgradenote. -->\n"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	intro, _, _ := strings.Cut(string(page), marker)
	var want strings.Builder
	want.WriteString(intro + marker)
	for _, r := range slices.Backward(releases()) {
		if len(r.notes) > 0 {
			fmt.Fprintf(&want, "\n### From %s\n", r.version)
			writePhases(&want, r.notes, "\n%s:\n\n", func(markdown string) string { return markdown })
		}
	}
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want.String() {
		t.Errorf("%s is outdated; run make golden", file)
	}
}

func TestLastReleaseIsThisOne(t *testing.T) {
	main, err := os.ReadFile("../../../../main.go")
	if err != nil {
		t.Fatal(err)
	}
	last := releases()[len(releases())-1]
	if last.level != state.Level || !strings.Contains(string(main), `version = "`+strings.TrimSuffix(last.version, "0")) {
		t.Errorf("the last release is %s with level %d: add this version to releases", last.version, last.level)
	}
}

func TestVersionsSelectNotes(t *testing.T) {
	features := func(level int, managers ...api.Release) api.Features {
		f := api.Features{Level: level, Nodes: []api.NodeRelease{{Err: "unreachable"}}}
		for _, m := range managers {
			f.Nodes = append(f.Nodes, api.NodeRelease{Release: m})
		}
		return f
	}
	for name, c := range map[string]struct {
		running, target string
		features        api.Features
		want            string // releases with all their notes, and in parentheses those with some
	}{
		"one release":              {"1.1.0 1.1.0", "1.2.0", features(4), "1.1.0"},
		"the oldest node counts":   {"1.1.0 1.0.0", "1.2.0", features(4), "1.0.0 1.1.0"},
		"an older target":          {"1.0.0", "1.1.0", features(3), "1.0.0"},
		"a development build":      {"v1.1.3", "1.2.0-dev", features(4), "1.1.0"},
		"a patch":                  {"1.2.0", "1.2.1", features(5), ""},
		"a downgrade":              {"1.2.0", "1.1.0", features(5), ""},
		"not finalized":            {"1.2.0", "1.2.0", features(4), "(1.1.0)"},
		"only managers are known":  {"", "1.2.0", features(3, api.Release{Version: "1.0.0", Level: 3}), "1.0.0 1.1.0"},
		"a commit ID with a level": {"1234567", "1.2.0", features(2, api.Release{Version: "1234567", Level: 2}), "0.2.0 1.0.0 1.1.0"},
		"two unnumbered releases":  {"dev", "1.2.0", features(1, api.Release{Version: "dev", Level: 1}, api.Release{Version: "dev", Level: 2}), "0.1.0 0.2.0 1.0.0 1.1.0"},
		"a commit ID alone":        {"abc1234", "1.2.0", api.Features{}, "0.1.0 0.2.0 1.0.0 1.1.0"},
		"a target without a name":  {"1.1.0", "abc1234", features(4), "1.1.0"},
		"nothing is known":         {"", "1.2.0", api.Features{}, ""},
	} {
		notes := Upgrade{Running: strings.Fields(c.running), Target: c.target}.notes(c.features)
		var got []string
		for _, r := range releases() {
			selected := slices.DeleteFunc(slices.Clone(r.notes), func(n note) bool { return !slices.Contains(notes, n) })
			switch len(selected) {
			case 0:
			case len(r.notes):
				got = append(got, r.version)
			default:
				got = append(got, "("+r.version+")")
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

// printed returns the notes on one line, for a manager that responds by the last segment of a path.
func printed(t *testing.T, responses map[string]string, u Upgrade) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		body := responses[path.Base(r.URL.Path)]
		if body == "" {
			w.WriteHeader(http.StatusNotFound)
			body = `{"message":"page not found"}`
		}
		io.WriteString(w, body)
	}))
	defer server.Close()
	manager, err := client.New(client.Config{Host: "unix:///unused", Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	var out strings.Builder
	Print(t.Context(), &out, manager, u)
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestConditionsSelectNotes(t *testing.T) {
	empty := map[string]string{
		"routes": "{}", "services": "[]", "volume-claims": "[]", "git-sources": "[]", "providers": "[]", "tokens": "[]", "swarm": "{}",
		"nodes": `[{"Status":{"Addr":"10.0.0.1"}}]`,
	}
	upgrade := Upgrade{Running: []string{"1.0.0"}, Target: "1.2.0"}
	for _, c := range []struct{ resource, response, note string }{
		{"routes", `{"Routes":[{}]}`, "merge_slashes"},
		{"services", `[{"Spec":{"Labels":{"traefik.enable":"true"}}}]`, "Traefik's labels"},
		{"services", `[{"Spec":{"Labels":{"traefik.http.services.a.middlewares":"b"}}}]`, "Before you upgrade: - Give an `x-route`"},
		{"services", `[{"Spec":{"Labels":{"shoal.canary":"5%"}}}]`, "max_errors"},
		{"services", `[{"Spec":{"Strategy":{"Canary":{}}}}]`, "max_errors"},
		{"services", `[{"Spec":{"TaskTemplate":{"ContainerSpec":{"Mounts":[{"Type":"volume"}]}}}}]`, "large caches"},
		{"volume-claims", `[{"Backup":{}}]`, "over 1 GiB"},
		{"volume-claims", `[{"Standby":{}}]`, "standby copies"},
		{"git-sources", "[{}]", "Git sources refuse"},
		{"providers", "[{}]", "UserInfo"},
		{"tokens", "[{}]", "secret:NAME"},
		{"swarm", `{"Spec":{"Dispatcher":{"HeartbeatPeriod":6000000000}}}`, "--dispatcher-heartbeat"},
		{"nodes", `[{"Status":{"Addr":"203.0.113.1"}}]`, "--encrypt all"},
	} {
		for response, want := range map[string]bool{c.response: true, empty[c.resource]: false, "": true} {
			responses := maps.Clone(empty)
			responses[c.resource] = response
			if got := strings.Contains(printed(t, responses, upgrade), c.note); got != want {
				t.Errorf("%s responds %q: the note with %q is printed: %t", c.resource, response, c.note, got)
			}
		}
	}
	if out := printed(t, map[string]string{"features": `{"Level":3}`}, upgrade); strings.Contains(out, "Git sources refuse") {
		t.Error("a cluster whose level has no Git sources gets their note")
	}
}

func TestPrintedText(t *testing.T) {
	if out := printed(t, nil, Upgrade{Running: []string{"1.2.0"}, Target: "1.2.1"}); out != "" {
		t.Errorf("an upgrade without notes prints %q", out)
	}
	out := printed(t, nil, Upgrade{Running: []string{"1.1.0"}, Target: "9.0.0"})
	if !strings.Contains(out, "lacks the upgrade notes of 9.0.0") || !strings.Contains(out, "See docs/contexts.md") || strings.Contains(out, "](") {
		t.Error(out)
	}
}
