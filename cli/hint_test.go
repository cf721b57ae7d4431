package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSwarmErrorsSuggestShoalCommands(t *testing.T) {
	for _, tt := range []struct{ message, want string }{
		{`Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.`, "'shoal init'"},
		{`Use "docker swarm leave" to leave this swarm and join another one.`, "'shoal leave'"},
		{`Please use "docker swarm unlock" to unlock it.`, "'shoal unlock'"},
		{`Use the "docker info" command to see the current swarm status of your node`, "2377/tcp"},
		{"The swarm does not have a leader.", "'shoal status'"},
		{"node n1 is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal", "'shoal node demote NODE'"},
		{"another error", ""},
	} {
		f := newFakeServer(t)
		f.fail = map[string]string{"GET /nodes": tt.message}
		_, stderr, code := f.run(t, "node", "ls")
		first, hint, _ := strings.Cut(stderr, "\n")
		if code != 1 || !strings.HasSuffix(first, tt.message) || !strings.Contains(hint, tt.want) || (hint == "") != (tt.want == "") {
			t.Errorf("exit %d, stderr %q; want %q, then %q", code, stderr, tt.message, tt.want)
		}
	}
}

func TestBackupErrorNamesTheRequestedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "missing", "cluster.backup")
	_, stderr, code := newFakeServer(t).run(t, "backup", path)
	if code != 1 || !strings.Contains(stderr, "cannot write the backup to "+path) {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}
