package repotest

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const layersFile = "internal/test/repotest/testdata/layers.txt"

// layers maps each folder of layersFile to its layer, from the top.
type layers map[string]int

func readLayers(t *testing.T) layers {
	rows := layers{}
	for row, line := range strings.Split(read(t, layersFile), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for folder := range strings.FieldsSeq(line) {
			rows[folder] = row
		}
	}
	return rows
}

// of returns the innermost folder that a package belongs to, or "".
func (l layers) of(pkg string) string {
	if pkg == "." {
		return "main"
	}
	for ; pkg != "."; pkg = path.Dir(pkg) {
		for _, folder := range []string{pkg, path.Dir(pkg) + "/*"} {
			if _, ok := l[folder]; ok {
				return folder
			}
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
			t.Errorf("%s: add the folder of package %s to %s", f.path, f.pkg, layersFile)
			continue
		}
		delete(unused, from)
		for _, imported := range f.imports(t) {
			switch to, ok := ours(imported); {
			case !ok:
			case free(to):
				t.Errorf("%s imports %s, which is for tests only", f.path, to)
			case rows.of(to) != from && rows[rows.of(to)] <= rows[from]:
				t.Errorf("%s imports %s, which is not below it in %s", f.path, to, layersFile)
			}
		}
	}
	for pkg := range unused {
		t.Errorf("%s lists %s, which does not exist", layersFile, pkg)
	}
}

func TestOnlyTheTopLevelHasAnInternalFolder(t *testing.T) {
	for _, f := range goFiles(t) {
		if strings.Contains(f.path, "/internal/") {
			t.Errorf("%s: move its package to the folder of its layer", f.path)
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
	dashboard := "the dashboard is a low layer only to limit what it imports"
	noRaft := "it takes a store as an interface"
	onlyState := []string{"shoal/raftstore/state"}
	return []ban{
		{"manager/plan", "shoal/raftstore", onlyState, noRaft},
		{"manager/task", "shoal/raftstore", onlyState, noRaft},
		{"manager/remote", "shoal/manager/plan/control", nil, "it reads from nodes, and changes nothing"},
		{"manager/replication", "shoal/manager/plan/control", nil, "it does not change users' objects"},
		{"manager/plan", "os", nil, pure},
		{"manager/plan", "log/slog", nil, pure},
		{"worker", "shoal/manager", nil, "a worker runs where no manager does"},
		{"worker", "shoal/raftstore", nil, "a worker knows assignments, not the cluster's state"},
		{"manager", "shoal/worker", nil, "manager and worker share the wire types and nothing else"},
		{"manager", "shoal/dashboard", nil, dashboard},
		{"worker", "shoal/dashboard", nil, dashboard},
		{"manager/plan/control", "net/http", nil, noHTTP},
		{"manager/plan/deploy", "net/http", nil, noHTTP},
		{"manager/plan/explain", "net/http", nil, noHTTP},
		{"manager/plan/query", "net/http", nil, noHTTP},
		{"manager/controller/stack", "net/http", nil, noHTTP},
		{"manager/plan/validate", "net/http", nil, noHTTP},
		{"raftstore/state", "os", nil, pure},
		{"raftstore/state", "net", []string{"net/netip"}, pure},
		{"raftstore/state", "log/slog", nil, pure},
		{"raftstore/state", "math/rand", nil, pure},
		{"raftstore/state", "crypto/rand", nil, pure},
		{".", "log", []string{"log/slog"}, "there is one logger: log/slog"},
		{".", "shoal/integration", []string{"shoal/integration/stored"}, "nothing imports integration, except its recorded data"},
		{".", "github.com/pkg/errors", nil, "fmt.Errorf with %w, and errdefs kinds"},
		{".", "github.com/stretchr/testify", nil, "one style of assertions: plain Go and go-cmp"},
		{".", "golang.org/x/exp", nil, "the standard library has it by now"},
		{".", "unsafe", nil, "nothing here is worth it"},
	}
}

// Controllers and readers of nodes take a store as an interface.
func TestFewPackagesOfTheManagerUseRaft(t *testing.T) {
	allowed := []string{"manager/remote/quorum", "manager/controller/volume/operation"} // they probe voters, and encrypt backups
	for _, f := range goFiles(t) {
		takesStore := within(f.pkg, "manager/controller") || within(f.pkg, "manager/remote")
		if takesStore && !f.test && !slices.Contains(allowed, f.pkg) && slices.Contains(f.imports(t), "shoal/raftstore") {
			t.Errorf("%s imports raftstore: take a store as an interface, or move the code to manager/replication", f.path)
		}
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
		"github.com/anishathalye/porcupine":   {"internal/test/historytest"},
		"github.com/hashicorp/raft":           {"raftstore"},
		"github.com/hashicorp/raft-boltdb":    {"raftstore"},
		"github.com/hashicorp/go-hclog":       {"raftstore", "gossip"},
		"go.etcd.io/bbolt":                    {"raftstore"},
		"github.com/google/btree":             {"raftstore/state", "manager/task/scheduler"},
		"github.com/hashicorp/memberlist":     {"gossip"},
		"github.com/docker/docker/client":     {"worker/engine", "api/client", "cli", "core/imagebuild"},
		"github.com/docker/docker/pkg":        {"worker/engine", "cli", "core/imagebuild", "manager/api", "manager/plan/control", "node"},
		"github.com/docker/cli":               {"cli"},
		"github.com/coder/websocket":          {"dashboard"},
		"github.com/moby/term":                {"cli"},
		"github.com/moby/patternmatcher":      {"core/imagebuild"},
		"github.com/ProtonMail/go-crypto":     {"cli/load/chart/source"},
		"oras.land/oras-go":                   {"cli/load/chart/source", "manager/remote/resolver"},
		"github.com/mholt/acmez":              {"manager/controller/certificate"},
		"github.com/wneessen/go-mail":         {"manager/controller/notifier"},
		"github.com/letsencrypt/pebble":       {"internal/test/acmetest"},
		"github.com/robfig/cron":              {"api/jobspec"},
		"github.com/urfave/cli":               {"cli/command"},
		"github.com/compose-spec/compose-go":  {"cli/load/compose"},
		"github.com/sirupsen/logrus":          {"cli/load/compose"}, // to silence compose-go; there is one logger: log/slog
		"go.yaml.in/yaml":                     {"core/specdiff", "internal/text/yamlalias", "cli/load/compose", "cli/format", "cli/load/chart", "cli/load/kube", "cli/load/recovery", "cli/command/cluster"},
		"helm.sh/helm":                        {"cli/load/chart"},
		"k8s.io/apimachinery":                 {"cli/load/chart", "cli/load/kube"},
		"k8s.io/api":                          {"cli/load/kube"},
		"sigs.k8s.io/json":                    {"cli/load/kube"},
		"github.com/santhosh-tekuri":          {"cli/load/chart"},
		"github.com/vishvananda/netlink":      {"overlay"},
		"github.com/vishvananda/netns":        {"overlay"},
		"github.com/google/nftables":          {"overlay"},
		"github.com/miekg/dns":                {"overlay", "internal/test/acmetest", "manager/dnschallenge"},
		"github.com/libdns":                   {"manager/dnschallenge"},
		"github.com/pires/go-proxyproto":      {"worker/ingress/proxy"},
		"golang.zx2c4.com/wireguard":          {"overlay"},
		"github.com/coreos/go-systemd":        {"cli", "node"},
		"github.com/rogpeppe/go-internal":     {"cli"},
		"github.com/hashicorp/go-metrics":     {"raftstore", "gossip", "node"},
		"github.com/docker/docker/api/server": {},

		"filippo.io/age":            {"cli/localfile"},
		"github.com/go-git":         {"cli/workflow/gitsync", "cli/load/checkout"},
		"github.com/coreos/go-oidc": {"manager/controller/login"},
		"golang.org/x/oauth2":       {"manager/controller/login"},

		"github.com/container-storage-interface": {"worker/volume/csi"},
		"github.com/kubernetes-csi":              {},
		"google.golang.org/grpc":                 {"worker/volume/csi", "worker/probe"},
		"github.com/containerd/platforms":        {"internal/docker/platform"},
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
		if !within(f.pkg, "internal") || f.test || free(f.pkg) {
			continue
		}
		for _, imported := range f.imports(t) {
			if under(imported, "github.com/docker/docker") && !under(imported, "github.com/docker/docker/api/types") {
				t.Errorf("%s imports %s: a leaf may use Docker's types and nothing else of it", f.path, imported)
			}
		}
	}
}
