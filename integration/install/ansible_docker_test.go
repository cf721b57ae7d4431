//go:build docker

package install

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

const playbook = `- hosts: localhost
  gather_facts: false
  tasks:
    - community.docker.docker_swarm:
        docker_host: unix:///run/shoal/shoal.sock
        snapshot_interval: "{{ 5000 * round | int }}"
        election_tick: "{{ 20 * round | int }}"
        dispatcher_heartbeat_period: "{{ 4000000000 * round | int }}"
        autolock_managers: "{{ round | int != 3 }}"
        ca_force_rotate: "{{ round }}"
`

func TestAnsibleIsIdempotent(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	ansible, err := debian.Bundle{Name: "ansible", Packages: []string{"ansible", "ansible-core"}, Dependencies: debian.MissingDependencies}.Unpack(t.Context())
	harness.Must(t, err)
	home := t.TempDir()
	harness.Must(t, os.WriteFile(filepath.Join(home, "swarm.yaml"), []byte(playbook), 0o600))
	host := lab.ForTest(t, lab.Config{Hosts: 1, Shoal: harness.ShoalBin(t)}).Host(1)
	harness.Must(t, host.StartDaemon(t.Context()))
	h := shell{t, func(round string) (string, error) {
		return host.Run(t.Context(), "env", "-C", home, "HOME="+home, "LC_ALL=C.UTF-8", "PYTHONPATH="+ansible+"/usr/lib/python3/dist-packages",
			"/usr/bin/python3", ansible+"/usr/bin/ansible-playbook", "--extra-vars", "round="+round, "swarm.yaml")
	}}
	for _, round := range []string{"1", "2", "3"} { // creates the cluster, updates it, and turns autolock off
		h.succeeds(round, "changed=1")
		h.succeeds(round, "changed=0")
	}
}
