package inprocess

import (
	"bytes"
	"strings"
	"testing"

	"shoal/cli"
)

// typed runs a line of shoal against m that must succeed.
func (m *machine) typed(stdin string, args ...string) string {
	m.t.Helper()
	var out, fault bytes.Buffer
	code := cli.Run(m.t.Context(), cli.Config{
		Args: append([]string{"-H", "unix://" + m.socket()}, args...), Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &fault, Getenv: func(string) string { return "" },
	})
	if code != 0 {
		m.t.Fatalf("shoal %s on %s: exit %d\n%s%s", strings.Join(args, " "), m.name, code, out.String(), fault.String())
	}
	return out.String()
}

func TestKeysWithShoalsCommands(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 1)
	manager := c.machines[0]
	root := manager.typed("", "ca", "show")
	if out := manager.follow("Respond to a stolen disk or backup", ""); !strings.Contains(out, "root: 2 of 2 nodes") || strings.Contains(out, root) {
		t.Errorf("after rotation:\n%s", out)
	}
	if out := manager.typed("", "update", "--autolock"); !strings.Contains(out, "SHMKEY-1-") {
		t.Errorf("locked:\n%s", out)
	}
	key := manager.typed("", "unlock-key", "--rotate", "--quiet")
	if out := manager.typed(key, "unlock"); out != "This node is not locked.\n" {
		t.Errorf("unlocked: %s", out)
	}
	manager.typed("", "update", "--autolock=false")
	if out := manager.typed("", "join-token", "--expires", "24h", "worker"); !strings.Contains(out, " SHMTKN-2-") {
		t.Errorf("token:\n%s", out)
	}
	manager.typed("", "certificate", "--role", "admin", "alice", t.TempDir()+"/alice")
	out := manager.typed("", "audit", "--last", "20")
	for _, want := range []string{"join token from 127.", "issued certificate alice", "changed the cluster's settings"} {
		if !strings.Contains(out, want) {
			t.Errorf("audit lacks %q:\n%s", want, out)
		}
	}
	if strings.Contains(out, strings.TrimSpace(key)) {
		t.Error("the unlock key is in the audit log")
	}
}

// A token that expires lets a node in until then.
func TestJoinWithATokenThatExpires(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.machines[0].init()
	token := strings.TrimSpace(c.machines[0].typed("", "join-token", "--expires", "1h", "--quiet", "manager"))
	if err := c.machines[1].tryJoin(c.machines[0], token); err != nil {
		t.Fatal(err)
	}
	c.awaitNodes(c.machines[0], 2, 0)
}
