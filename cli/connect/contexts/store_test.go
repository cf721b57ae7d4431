package contexts

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"shoal/api"
	"shoal/cli/connect/remote"
	"shoal/cli/connect/sshcluster"
)

// membership has a manager for each ID=LABEL.
func membership(address, nodeID, managers string) sshcluster.Membership {
	found := sshcluster.Membership{Address: address, NodeID: nodeID, ClusterID: "c1"}
	for manager := range strings.FieldsSeq(managers) {
		id, label, _ := strings.Cut(manager, "=")
		var n api.Node
		n.ID = id
		n.Spec.Labels = map[string]string{remote.DestinationLabel: label}
		n.Status.Addr = "192.0.2." + id
		found.Managers = append(found.Managers, n)
	}
	return found
}

func TestFollowing(t *testing.T) {
	c := OverSSH("ssh://root@alias")
	for _, step := range []struct{ name, address, nodeID, managers, want string }{
		{"first contact", "ssh://root@alias", "1", "2=admin@h2:2222 1=root@h1", "root@alias,admin@h2:2222"},
		{"failover", "ssh://admin@h2:2222", "2", "1=root@h1 2=admin@h2:2222", "admin@h2:2222,root@alias"},
		{"added by hand", "ssh://root@alias", "1", "1=root@h1 2=admin@h2:2222 3=", "root@alias,admin@h2:2222,root@192.0.2.3"},
		{"moved and removed", "ssh://root@alias", "1", "1=root@h1 2=root@new", "root@alias,root@new"},
		{"label with an option", "ssh://root@alias", "1", "1=root@h1 4=-oProxyCommand", "root@alias,root@192.0.2.4"},
		{"a colleague's account", "ssh://me@h1", "1", "1=root@h1 5=root@h5", "me@h1,me@h5"},
		{"being demoted", "ssh://me@h1", "1", "5=root@h5", "me@h5"},
		{"empty list", "ssh://me@h5", "5", "", "me@h5"},
	} {
		c = c.Following(membership(step.address, step.nodeID, step.managers))
		if got := strings.ReplaceAll(c.Host(), "ssh://", ""); got != step.want || c.Node != "ssh://root@alias" {
			t.Errorf("%s: managers %s, want %s; node %s", step.name, got, step.want, c.Node)
		}
	}
}

func add(dir string, c Context) error {
	return Update(dir, func(s *Store) error {
		_, err := s.Add(c)
		return err
	})
}

func names(dir string) string {
	s, _ := Load(dir)
	var all []string
	for _, c := range s.All() {
		all = append(all, c.Name)
	}
	return strings.Join(all, " ") + " => " + s.file.Current
}

func TestAddDeletesNoOtherCluster(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		name, address, clusterID, want string
		isRefused                      bool
	}{
		{"prod", "ssh://root@h1", "a", "prod => prod", false},
		{"", "ssh://root@h1", "a", "prod => prod", false},
		{"prod", "ssh://root@h2", "b", "prod => prod", true},
		{"", "ssh://root@restored", "a", "prod restored => restored", false},
		{"", "ssh://root@restored:2222", "c", "prod restored restored-2 => restored-2", false},
		{"", "ssh://root@h1", "reused", "prod restored restored-2 h1 => h1", false},
		{"", "ssh://[2001:db8::1]", "d", "prod restored restored-2 h1 2001-db8-1 => 2001-db8-1", false},
		{"alias", "ssh://root@h1", "a", "prod restored restored-2 h1 2001-db8-1 alias => alias", false},
	} {
		c := OverSSH(step.address)
		c.Name = step.name
		c.ClusterID = step.clusterID
		if err := add(dir, c); names(dir) != step.want || (err != nil) != step.isRefused {
			t.Fatalf("%+v: got %s, %v", step, names(dir), err)
		}
	}
	if err := Update(dir, func(s *Store) error { return s.Remove(s.Current().Name) }); !strings.HasSuffix(names(dir), "db8-1 => ") {
		t.Errorf("after the removal of the current context: %s, %v", names(dir), err)
	}
}

func TestFileOfAReleasedClient(t *testing.T) {
	dir := t.TempDir()
	const released = `{"Hosts":["tcp://a:2377","tcp://b:2377"],"CAFile":"/ca.pem","Token":"secret","Default":"ssh://root@h1"}`
	os.WriteFile(Path(dir), []byte(released), 0o600)
	if err := Update(dir, func(*Store) error { return nil }); names(dir) != "a h1 => h1" {
		t.Fatalf("got %s, %v", names(dir), err)
	}
	s, _ := Load(dir)
	if login := s.At("tcp://b:2377"); login.Token != "secret" || login.CAFile != "/ca.pem" {
		t.Errorf("the login became %+v", login)
	}
	if data, _ := os.ReadFile(Path(dir)); strings.Count(string(data), "secret") != 1 {
		t.Errorf("the token is not stored once: %s", data)
	}
	Update(dir, func(s *Store) error { return s.Remove("a") })
	if data, _ := os.ReadFile(Path(dir)); strings.Contains(string(data), "secret") {
		t.Errorf("the token outlasts its context: %s", data)
	}
}

func TestFileThatRepeatsItsSelection(t *testing.T) {
	dir := t.TempDir()
	const login = `"Hosts":["tcp://a:2377"],"Token":"secret"`
	os.WriteFile(Path(dir), []byte(`{`+login+`,"Current":"prod","Contexts":[{"Name":"prod",`+login+`}]}`), 0o600)
	s, err := Load(dir)
	if err != nil || names(dir) != "prod => prod" || s.Current().Token != "secret" {
		t.Errorf("got %s, %v", names(dir), err)
	}
}

func TestConcurrentCommandsLoseNothing(t *testing.T) {
	dir := t.TempDir()
	var commands sync.WaitGroup
	for i := range 10 {
		commands.Go(func() { add(dir, OverSSH(fmt.Sprint("ssh://h", i))) })
	}
	commands.Wait()
	if s, _ := Load(dir); len(s.All()) != 10 {
		t.Errorf("got %s", names(dir))
	}
}
