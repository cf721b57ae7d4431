package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// hostWith returns a Debian host without Docker, with more facts that are separated by semicolons.
func hostWith(name, facts string) Host {
	text := fmt.Sprintf("kernel=Linux;machine=x86_64;hostname=%s;identity=%[1]s;%s", name, facts)
	if !strings.Contains(facts, "distribution") {
		text += ";distribution=debian;systemd"
	}
	return Host{Name: name, Facts: ParseFacts(strings.ReplaceAll(text, ";", "\n"))}
}

func binaries() map[string]Binary {
	return map[string]Binary{"amd64": {SHA256: "new", Version: "1.1.0", Packages: []string{"deb"}}}
}

func expectProblem(t *testing.T, name string, problems []Problem, want string) {
	t.Helper()
	if len(problems) != min(len(want), 1) || !strings.Contains(fmt.Sprint(problems), want) {
		t.Errorf("%s: got %v, want %q", name, problems, want)
	}
}

func TestCheck(t *testing.T) {
	members := []Member{{ID: "abc", Hostname: "old"}}
	for facts, want := range map[string]string{
		"":                                       "",
		"machine=armv7l":                         "runs Linux on armv7l",
		"kernel=Darwin":                          "runs Darwin",
		"machine=aarch64":                        "needs shoal for linux/arm64",
		"engine=28.5.2;swarm":                    "is in a Docker Swarm",
		"engine=19.03.1":                         "install 20.10 or later",
		"engine=28.5.2;snap":                     "snap remove docker",
		"distribution=rocky;systemd;program=dnf": "dnf -y install docker-ce",
		"distribution=fedora;systemd;program=dnf": "",
		"state":                                "its daemon does not respond",
		"identity=h1;hostname=h1":              "is the same host as h1",
		"hostname=H1":                          "as h1 does",
		"hostname=old":                         "shoal node rm abc",
		"distribution=alpine":                  "neither Docker nor systemd",
		"distribution=alpine;engine=26.1.5":    "",
		"distribution=rocky fedora;systemd":    "knows no package",
		"package=deb;version=1.0.0;sha256=old": "",
		"package=rpm;version=1.0.0;sha256=old": "only a package can replace",
		"package=rpm;version=1.1.0;sha256=old": "",
	} {
		expectProblem(t, facts, Check([]Host{hostWith("h1", ""), hostWith("h2", facts)}, "own", members, binaries()), want)
	}
	node := hostWith("old", "state")
	node.ClusterID = "x"
	expectProblem(t, "foreign node", Check([]Host{node}, "own", members, binaries()), "another cluster")
	expectProblem(t, "removed node", Check([]Host{node}, node.ClusterID, members, binaries()), "was removed from this cluster")
	node.Member = &members[0]
	expectProblem(t, "member", Check([]Host{node}, "own", members, nil), "")
}

func TestInstallFor(t *testing.T) {
	const tools = "program=rsync restic;engine=28.5.2;"
	for facts, want := range map[string]string{
		"":                                 "[install docker.io, rsync, restic with apt-get enable and start Docker install /usr/local/bin/shoal] []",
		"program=dockerd rsync;sha256=new": "[install restic with apt-get enable and start Docker] []",
		"distribution=fedora;sha256=new":   "[install moby-engine, rsync, restic with dnf enable and start Docker] []",
		"distribution=rocky fedora;program=dnf;engine=28.5.2;sha256=new": "[install rsync with dnf] [restic]",
		tools + "sha256=new":                  "[] []",
		tools + "shoal=/opt/shoal;sha256=old": "[install /opt/shoal] []",
		tools + "package=deb;sha256=old":      "[install shoal's deb package] []",
	} {
		install := InstallFor(hostWith("h1", facts).Facts, binaries()["amd64"])
		if got := fmt.Sprint(install.Steps(), install.Unavailable); got != want {
			t.Errorf("%s: got %s", facts, got)
		}
	}
}

func TestResumes(t *testing.T) {
	members := []Member{{}, {Labels: map[string]string{FoundersLabel: "h1,h2,h3"}}}
	for names, want := range map[string]bool{"h1 h2 h3": true, "h3 h1": true, "h4 h1": false} {
		var hosts []Host
		for name := range strings.FieldsSeq(names) {
			hosts = append(hosts, hostWith(name, ""))
		}
		if Resumes(hosts, members) != want || Resumes(hosts, members[:1]) {
			t.Errorf("%s: want %t, and never without the label", names, want)
		}
	}
}

func TestUpgrade(t *testing.T) {
	for _, c := range []struct {
		facts    string
		outdated bool
		problem  string
	}{
		{"sha256=new;running=new", false, ""},
		{"sha256=new", false, ""},
		{"sha256=new;running=old", true, ""},
		{"sha256=old;running=old;version=14f17c6", true, ""},
		{"sha256=old;running=old;version=1.1.0-dev", true, ""},
		{"sha256=old;running=old;version=1.10.0", true, "newer than 1.1.0"},
		{"sha256=old", true, "restart the daemon yourself"},
	} {
		h := hostWith("h1", c.facts)
		h.Member = &Member{Ready: true}
		expectProblem(t, c.facts, CheckUpgrade([]Host{h}, binaries()), c.problem)
		if h.IsOutdated(binaries()["amd64"]) != c.outdated {
			t.Errorf("%s: want outdated %t", c.facts, c.outdated)
		}
		h.Member.Ready = false
		expectProblem(t, c.facts, CheckUpgrade([]Host{h}, binaries()), "is not ready")
	}
	members := []Member{{Hostname: "a"}, {Hostname: "b", Manager: true, Leader: true}, {Hostname: "d", Manager: true}, {Hostname: "c", Manager: true}}
	order := ""
	for _, m := range slices.SortedFunc(slices.Values(members), UpgradeOrder) {
		order += m.Hostname
	}
	if order != "cdba" {
		t.Errorf("got the order %s", order)
	}
}
