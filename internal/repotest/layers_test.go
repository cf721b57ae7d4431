package repotest

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const layersFile = "internal/repotest/testdata/layers.txt"

// layers maps each package of layersFile to its layer, from the top.
type layers map[string]int

func readLayers(t *testing.T) layers {
	rows := layers{}
	row := 0
	for line := range strings.Lines(read(t, layersFile)) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			if strings.HasSuffix(word, ":") {
				row++
			} else {
				rows[word] = row
			}
		}
	}
	return rows
}

// of returns the entry that a package belongs to, or "". Every directory of
// manager needs its own.
func (l layers) of(pkg string) string {
	if pkg == "." {
		return "main"
	}
	for ; pkg != "."; pkg = path.Dir(pkg) {
		if _, ok := l[pkg]; ok {
			return pkg
		}
		if path.Dir(pkg) == "manager" {
			break
		}
	}
	return ""
}

// free packages may import everything, and only tests and they import them.
func free(pkg string) bool {
	return strings.HasSuffix(pkg, "test") || within(pkg, "integration") || within(pkg, "examples")
}

func within(pkg, dir string) bool { return pkg == dir || strings.HasPrefix(pkg, dir+"/") }

// ours is the directory of a package of this module.
func ours(imported string) (string, bool) {
	if imported == "shoal" {
		return ".", true
	}
	return strings.CutPrefix(imported, "shoal/")
}

func TestImportsPointDown(t *testing.T) {
	rows := readLayers(t)
	unused := maps.Clone(rows)
	for _, f := range goFiles(t) {
		if free(f.pkg) || f.test { // a test may put both ends of a line together
			continue
		}
		from := rows.of(f.pkg)
		if from == "" {
			t.Errorf("%s: add package %s to %s", f.path, f.pkg, layersFile)
			continue
		}
		delete(unused, from)
		for _, imported := range f.imports(t) {
			switch to, ok := ours(imported); {
			case !ok:
			case free(to):
				t.Errorf("%s imports %s, which is for tests only", f.path, to)
			case strings.HasPrefix(from, "manager/") && rows[rows.of(to)] == rows[from]:
			case rows.of(to) != from && rows[rows.of(to)] <= rows[from]:
				t.Errorf("%s imports %s, which is not below it in %s", f.path, to, layersFile)
			}
		}
	}
	for pkg := range unused {
		t.Errorf("%s lists %s, which does not exist", layersFile, pkg)
	}
}

// TestPackageSizes only reports: packages are split by subject, not to meet a number.
func TestPackageSizes(t *testing.T) {
	lines := map[string]int{}
	for _, f := range goFiles(t) {
		if !f.test && f.pkg != "raftstore" {
			lines[f.pkg] += f.line(f.ast.End())
		}
	}
	for pkg, n := range lines {
		if n > 4000 {
			t.Logf("%4d lines  package %s", n, pkg)
		}
	}
}

// ban is an import that a part of the tree must not have.
type ban struct {
	in     string // directory, with everything below it
	what   string // import path, with everything below it
	but    []string
	reason string
}

func bans() []ban {
	pure := "the domain decides the same on every node, so it has no clock, chance, I/O or log"
	noHTTP := "controllers call this logic too; HTTP belongs in manager/api"
	dashboard := "node/dashboard is low in the diagram only to limit what it imports"
	noRaft := "only manager/internal/replication works on Raft itself; take a store as an interface"
	onlyState := []string{"shoal/raftstore/state"}
	return []ban{
		{"manager/internal/controllers", "shoal/raftstore", onlyState, noRaft},
		{"manager/internal/remote", "shoal/raftstore", onlyState, noRaft},
		{"manager/internal/rules", "shoal/raftstore", onlyState, noRaft},
		{"manager/internal/remote", "shoal/manager/control", nil, "it reads from nodes, and changes nothing"},
		{"manager/internal/replication", "shoal/manager/control", nil, "it does not change users' objects"},
		{"manager/internal/rules", "shoal/manager/controller", nil, pure},
		{"manager/internal/rules", "os", nil, pure},
		{"manager/internal/rules", "log/slog", nil, pure},
		{"worker", "shoal/manager", nil, "a worker runs where no manager does"},
		{"worker", "shoal/raftstore", nil, "a worker knows assignments, not the cluster's state"},
		{"manager", "shoal/worker", nil, "manager and worker share the wire types and nothing else"},
		{"manager", "shoal/node", nil, dashboard},
		{"worker", "shoal/node", nil, dashboard},
		{"manager/control", "net/http", nil, noHTTP},
		{"manager/explain", "net/http", nil, noHTTP},
		{"manager/query", "net/http", nil, noHTTP},
		{"manager/stack", "net/http", nil, noHTTP},
		{"manager/validate", "net/http", nil, noHTTP},
		{"raftstore/state", "os", nil, pure},
		{"raftstore/state", "net", []string{"net/netip"}, pure},
		{"raftstore/state", "log/slog", nil, pure},
		{"raftstore/state", "math/rand", nil, pure},
		{"raftstore/state", "crypto/rand", nil, pure},
		{".", "log", []string{"log/slog"}, "there is one logger: log/slog"},
		{".", "shoal/integration", []string{"shoal/integration"}, "nothing imports integration"},
		{".", "github.com/pkg/errors", nil, "fmt.Errorf with %w, and errdefs kinds"},
		{".", "github.com/stretchr/testify", nil, "one style of assertions: plain Go and go-cmp"},
		{".", "golang.org/x/exp", nil, "the standard library has it by now"},
		{".", "unsafe", nil, "nothing here is worth it"},
	}
}

func under(imported, dir string) bool { return imported == dir || strings.HasPrefix(imported, dir+"/") }

func TestNobodyImportsWhatTheyMustNotKnow(t *testing.T) {
	for _, f := range goFiles(t) {
		for _, imported := range f.imports(t) {
			for _, b := range bans() {
				if (f.test || free(f.pkg)) && b.in != "." {
					continue // a test may read files, or put both ends of a line together
				}
				if (b.in != "." && !within(f.pkg, b.in)) || !under(imported, b.what) {
					continue
				}
				if b.what == "shoal/integration" && within(f.pkg, "integration") {
					continue
				}
				if !slices.ContainsFunc(b.but, func(but string) bool { return b.in != "." && under(imported, but) || imported == but }) {
					t.Errorf("%s imports %s: %s", f.path, imported, b.reason)
				}
			}
		}
	}
}

// homes says which packages may use a foreign dependency: one each, so that
// replacing it is work in one place. Those that are not listed are data or
// small enough to be anywhere.
func homes() map[string][]string {
	return map[string][]string{
		"github.com/anishathalye/porcupine":   {"internal/historytest"},
		"github.com/hashicorp/raft":           {"raftstore"},
		"github.com/hashicorp/raft-boltdb":    {"raftstore"},
		"github.com/hashicorp/go-hclog":       {"raftstore", "gossip"},
		"go.etcd.io/bbolt":                    {"raftstore"},
		"github.com/go-json-experiment/json":  {"raftstore/state"},
		"github.com/google/btree":             {"raftstore/state", "manager/scheduler"},
		"github.com/hashicorp/memberlist":     {"gossip"},
		"github.com/docker/docker/client":     {"worker/engine", "api/client", "cli", "internal/imagebuild"},
		"github.com/docker/docker/pkg":        {"worker/engine", "cli", "internal/imagebuild", "manager/api", "manager/control", "node"},
		"github.com/docker/cli":               {"cli"},
		"github.com/coder/websocket":          {"node/dashboard"},
		"github.com/moby/term":                {"cli"},
		"github.com/moby/patternmatcher":      {"internal/imagebuild"},
		"github.com/ProtonMail/go-crypto":     {"cli/chart/source"},
		"oras.land/oras-go":                   {"cli/chart/source", "manager/internal/controllers/imageupdate"},
		"github.com/mholt/acmez":              {"manager/certificate"},
		"github.com/wneessen/go-mail":         {"manager/internal/controllers/notifier"},
		"github.com/letsencrypt/pebble":       {"internal/acmetest"},
		"github.com/robfig/cron":              {"api/jobspec"},
		"github.com/urfave/cli":               {"cli/command"},
		"github.com/compose-spec/compose-go":  {"cli/compose"},
		"github.com/sirupsen/logrus":          {"cli/compose"}, // to silence compose-go; there is one logger: log/slog
		"go.yaml.in/yaml":                     {"api/specdiff", "internal/yamlalias", "cli/compose", "cli/format", "cli/chart", "cli/kube", "cli/command/cluster"},
		"helm.sh/helm":                        {"cli/chart"},
		"k8s.io/apimachinery":                 {"cli/chart", "cli/kube"},
		"k8s.io/api":                          {"cli/kube"},
		"sigs.k8s.io/json":                    {"cli/kube"},
		"github.com/santhosh-tekuri":          {"cli/chart"},
		"github.com/vishvananda/netlink":      {"overlay"},
		"github.com/vishvananda/netns":        {"overlay"},
		"github.com/google/nftables":          {"overlay"},
		"github.com/miekg/dns":                {"overlay", "internal/acmetest", "manager/internal/dnschallenge"},
		"github.com/libdns":                   {"manager/internal/dnschallenge"},
		"github.com/pires/go-proxyproto":      {"worker/ingress/proxy"},
		"golang.zx2c4.com/wireguard":          {"overlay"},
		"github.com/coreos/go-systemd":        {"cli", "node"},
		"github.com/rogpeppe/go-internal":     {"cli"},
		"github.com/hashicorp/go-metrics":     {"raftstore", "gossip", "node"},
		"github.com/docker/docker/api/server": {},

		"filippo.io/age":            {"cli/internal/agefile"},
		"github.com/go-git":         {"cli/internal/gitsync"},
		"github.com/coreos/go-oidc": {"manager/internal/controllers/login"},
		"golang.org/x/oauth2":       {"manager/internal/controllers/login"},

		"github.com/container-storage-interface": {"worker/internal/csi"},
		"github.com/kubernetes-csi":              {},
		"google.golang.org/grpc":                 {"worker/internal/csi"},
	}
}

func TestEachForeignDependencyHasOneHome(t *testing.T) {
	for _, f := range goFiles(t) {
		if within(f.pkg, "integration") || f.test {
			continue
		}
		for _, imported := range f.imports(t) {
			for dependency, packages := range homes() {
				if !under(imported, dependency) {
					continue
				}
				if !slices.ContainsFunc(packages, func(p string) bool { return within(f.pkg, p) }) {
					t.Errorf("%s imports %s, whose home is %q", f.path, imported, packages)
				}
			}
		}
	}
}

func TestDomainKnowsNoDockerClientOrStore(t *testing.T) {
	for _, f := range goFiles(t) {
		callsEngine := within(f.pkg, "internal/imagebuild") // for both the CLI and workers, in a layer above the leaves
		if !within(f.pkg, "internal") || callsEngine || f.test || free(f.pkg) {
			continue
		}
		for _, imported := range f.imports(t) {
			if under(imported, "github.com/docker/docker") && !under(imported, "github.com/docker/docker/api/types") {
				t.Errorf("%s imports %s: a leaf may use Docker's types and nothing else of it", f.path, imported)
			}
		}
	}
}
