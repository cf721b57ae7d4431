package upgradenote

import (
	"context"
	"fmt"
	"io"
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
	const marker = "<!-- make golden generates the rest of this page from cli/workflow/provision/upgradenote. -->\n"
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
		"one release":              {"1.2.0 1.2.0", "2.0.0", features(5), "1.2.0"},
		"the oldest node counts":   {"2.0.0 1.2.0", "2.0.0", features(5), "1.2.0"},
		"a development build":      {"v1.2.3", "2.0.0-dev", features(5), "1.2.0"},
		"a patch":                  {"2.0.0", "2.0.1", features(6), ""},
		"a patch of the last one":  {"1.2.0", "1.2.1", features(5), ""},
		"a downgrade":              {"2.0.0", "1.2.0", features(5), ""},
		"not finalized":            {"2.0.0", "2.0.0", features(5), "(1.2.0)"},
		"only managers are known":  {"", "2.0.0", features(5, api.Release{Version: "1.2.0", Level: 5}), "1.2.0"},
		"a commit ID with a level": {"1234567", "2.0.0", features(6, api.Release{Version: "1234567", Level: 6}), ""},
		"a commit ID alone":        {"abc1234", "2.0.0", api.Features{}, "1.2.0"},
		"before the first release": {"1.0.0", "2.0.0", features(3), "1.2.0"},
		"a target without a name":  {"1.2.0", "abc1234", features(5), "1.2.0"},
		"nothing is known":         {"", "2.0.0", api.Features{}, ""},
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
	upgrade := Upgrade{Running: []string{"1.2.0"}, Target: "2.0.0"}
	for _, c := range []struct{ resource, affected, unaffected, note string }{
		{"route-settings", `{"Settings":{"TraefikLabels":true}}`, `{}`, "mode `basic`"},
		{"route-settings", `{"Settings":{"TraefikLabels":true,"TraefikMode":"basic"}}`, `{"Settings":{"TraefikLabels":true,"TraefikMode":"full"}}`, "mode `basic`"},
		{"git-sources", `[{"Strict":true},{}]`, `[{"Strict":true}]`, "undecrypted file"},
		{"providers", `[{"Match":"all"},{}]`, `[{"Match":"first"}]`, "UserInfo"},
	} {
		for response, want := range map[string]bool{c.affected: true, c.unaffected: false, "": true} {
			if got := strings.Contains(printed(t, map[string]string{c.resource: response}, upgrade), c.note); got != want {
				t.Errorf("%s responds %q: the note with %q is printed: %t", c.resource, response, c.note, got)
			}
		}
	}
}

func TestNotesNameWhatTheyAffect(t *testing.T) {
	upgrade := Upgrade{Running: []string{"1.2.0"}, Target: "2.0.0"}
	for _, c := range []struct{ resource, response, want string }{
		{"services", `[{"Spec":{"Name":"db","EndpointSpec":{"Ports":[{"TargetPort":5432}]}}}, {"Spec":{"Name":"web"}}]`, "`postgres-ha`. This affects db."},
		{"routes", `{"Routes":[{"Host":"a.lan","Port":80}, {"Host":"b.lan","Port":80,"Allow":["0.0.0.0/0"]}, {"Host":"c.test","Port":80}]}`, "This affects a.lan."},
		{"services", `[{"Spec":{"Name":"ui","TaskTemplate":{"ContainerSpec":{"Mounts":[{"Source":"/run/docker.sock","ReadOnly":true}]}}}},
			{"Spec":{"Name":"rw","TaskTemplate":{"ContainerSpec":{"Mounts":[{"Source":"/run/docker.sock"}]}}}}]`, "with `:ro`. This affects ui."},
		{"services", `[{"Spec":{"Name":"vpn","TaskTemplate":{"ContainerSpec":{"CapabilityAdd":["CAP_NET_ADMIN"]},"Networks":[{"Target":"n"}]}}},
			{"Spec":{"Name":"db","NetworkPolicy":{},"TaskTemplate":{"Networks":[{"Target":"n"}]}}}]`, "in the kernel. This affects vpn."},
		{"networks", `[{"Name":"lan","Driver":"macvlan","Scope":"swarm"}, {"Name":"back","Driver":"overlay","Scope":"swarm"}]`, "This affects lan."},
		{"networks", `[{"Name":"site","Driver":"ipvlan","Scope":"swarm","ConfigFrom":{"Network":"local"}}]`, "This affects site."},
		{"services", `[{"Spec":{"Name":"cadvisor","TaskTemplate":{"ContainerSpec":{"Mounts":[{"Source":"/var/run/","ReadOnly":true}]}}}},
			{"Spec":{"Name":"logs","TaskTemplate":{"ContainerSpec":{"Mounts":[{"Source":"/var/log","ReadOnly":true}]}}}}]`, "This affects cadvisor."},
		{"swarm", `{}`, "upgraded. This affects all nodes."},
		{"tokens", `[{"Name":"wall","Role":"viewer"}, {"Name":"root","Role":"admin"}]`, "your labels. This affects wall."},
		{"tokens", `[{"Name":"ci","Role":"deployer","Stacks":["shop"]}, {"Name":"root","Role":"admin"}]`, "stack. This affects ci."},
		{"audit", `[{"What":["certificate for client laptop"]}]`, "for workers. This affects laptop."},
		{"problems", `[{"kind":"route.unprotected","object":{"name":"web"}}, {"kind":"node.down"}]`, "restrictions. This affects web."},
	} {
		if out := printed(t, map[string]string{c.resource: c.response}, upgrade); !strings.Contains(out, c.want) {
			t.Errorf("%s: the notes lack %q: %s", c.resource, c.want, out)
		}
	}
}

func TestNotesListTheVolumesWhoseBackupsStart(t *testing.T) {
	upgrade := Upgrade{Running: []string{"1.2.0"}, Target: "2.0.0"}
	responses := map[string]string{
		"volume-repositories": `[{"Name":"offsite"}]`,
		"volume-claims":       `[{"Name":"cache","Labels":{"shoal.volume.backup":"false"}}]`,
		"volumes": `[{"Name":"uploads","Ref":"uploads","Phase":"ready","Used":2147483648}, {"Name":"cache","Ref":"cache","Phase":"ready"},
			{"Name":"db","Ref":"db","Phase":"ready","Backups":{}}]`,
	}
	if out := printed(t, responses, upgrade); !strings.Contains(out, "This affects uploads (2GiB).") {
		t.Error(out)
	}
	responses["volume-repositories"] = "[]"
	if out := printed(t, responses, upgrade); strings.Contains(out, "each night") {
		t.Errorf("without a repository: %s", out)
	}
}

func TestPrintedText(t *testing.T) {
	if out := printed(t, nil, Upgrade{Running: []string{"2.0.0"}, Target: "2.0.1"}); out != "" {
		t.Errorf("an upgrade without notes prints %q", out)
	}
	out := printed(t, nil, Upgrade{Running: []string{"1.2.0"}, Target: "9.0.0"})
	if !strings.Contains(out, "lacks the upgrade notes of 9.0.0") || !strings.Contains(out, "See docs/logs.md") || strings.Contains(out, "](") {
		t.Error(out)
	}
}
