package cluster

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/packaging"
)

func TestFlagsOverrideTheConfigurationFile(t *testing.T) {
	d, f := newDaemonFlags()
	if err := f.Find("log-level").Set("warn"); err != nil {
		t.Fatal(err)
	}
	err := applyConfig("f", []byte("log-level: debug\r\ngossip-port: 8000\r\ngroup: ''\r\ntls-san: [localhost, '::1']\r\n"), f)
	if err != nil || d.logLevel != "warn" || d.gossipPort != 8000 || d.group != "" || !slices.Equal(d.tlsNames, tlsNames{"localhost", "::1"}) {
		t.Errorf("got %+v, %v", d, err)
	}
}

func TestBadConfiguration(t *testing.T) {
	for text, want := range map[string]string{
		"\nlog_level: debug":      "f:2: log_level: unknown setting",
		"gossip-port: 0":          `f:1: gossip-port: invalid value "0"`,
		"group: a\ngroup: b":      "f:2: group: set twice",
		"ui-addr: 9443":           "192.0.2.7:9443",
		"metrics-addr: 9323":      "192.0.2.7:9323",
		"group:":                  "f:1: group: expected a single value",
		"engine: [a, b]":          "f:1: engine: expected a single value",
		"tls-san: ['*.example']":  "must be a DNS name",
		"moved: true":             "f:1: moved: only allowed as a flag",
		"log-level=debug":         "f:1: expected settings",
		"group: a\n---\ngroup: b": "f:3: group: set twice",
	} {
		_, f := newDaemonFlags()
		if err := applyConfig("f", []byte(text), f); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestPackagedConfigurationListsEverySetting(t *testing.T) {
	_, f := newDaemonFlags()
	if err := applyConfig("f", []byte(packaging.Config), f); err != nil || len(f.Given()) > 0 {
		t.Fatalf("the packaged file sets %v: %v", f.Given(), err)
	}
	if err := applyConfig("f", regexp.MustCompile(`(?m)^#([a-z])`).ReplaceAll([]byte(packaging.Config), []byte("$1")), f); err != nil {
		t.Fatal(err)
	}
	for _, flag := range f.List {
		if !flag.Changed && flag.Name != "moved" && flag.Name != "config-file" {
			t.Errorf("packaging/daemon.yaml lacks %s", flag.Name)
		}
	}
}

func TestAddSettings(t *testing.T) {
	const unit = "{ path=/bin/shoal ; argv[]=/bin/shoal daemon --engine unix:///a b.sock --gossip-port=1 ; ignore_errors=no }"
	for _, c := range []struct {
		config  string
		setting setting
		want    string
	}{
		{"group: ops", setting{"state-dir", "/a: b", ""}, "group: ops\nstate-dir: \"/a: b\"\n"},
		{"state-dir: /a\n", setting{"state-dir", "/a", "/a"}, "state-dir: /a\n"},
		{"", setting{"engine", "unix:///a b.sock", ""}, ""},
		{"state-dir: /a\n", setting{"state-dir", "/b", "/a"}, "/etc/shoal/daemon.yaml sets state-dir to /a, not /b: use that value, or edit the file"},
		{"", setting{"gossip-port", "2", ""}, "shoal.service sets --gossip-port to 1, not 2: use that value, or run 'systemctl edit --full shoal'"},
		{`{"group": "ops"}`, setting{"state-dir", "/a", ""}, "cannot add state-dir to /etc/shoal/daemon.yaml: set it there instead of using the flag"},
	} {
		got, err := addSettings([]byte(c.config), unit, []setting{c.setting})
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != c.want {
			t.Errorf("%v in %q: got %q, want %q", c.setting, c.config, got, c.want)
		}
	}
}

func TestUnitQuotesTheExecutable(t *testing.T) {
	if unit := packaging.Unit(systemdQuote("/opt/a b%c/shoal")); !strings.Contains(unit, "\nExecStart=\"/opt/a b%%c/shoal\" daemon\n") {
		t.Errorf("unit:\n%s", unit)
	}
}
