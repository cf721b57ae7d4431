package usage

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/worker/engine"
)

const containerID = "3f4e1a"

func writeTree(t testing.TB, root string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func v1Files(dir string) map[string]string {
	return map[string]string{
		"sys/fs/cgroup/cpuacct" + dir + "/cpuacct.usage":        "1500000000\n",
		"sys/fs/cgroup/memory" + dir + "/memory.usage_in_bytes": "5000\n",
		"sys/fs/cgroup/memory" + dir + "/memory.stat":           "cache 9\ninactive_file 7\ntotal_inactive_file 1000\ntotal_active_file 3\n",
	}
}

func v2Files(dir string) map[string]string {
	return map[string]string{
		"sys/fs/cgroup" + dir + "/cpu.stat":       "usage_usec 1500000\nuser_usec 1000000\nsystem_usec 500000\n",
		"sys/fs/cgroup" + dir + "/memory.current": "5000\n",
		"sys/fs/cgroup" + dir + "/memory.stat":    "anon 9\ninactive_anon 7\ninactive_file 1000\nactive_file 3\n",
	}
}

func TestCgroupLayouts(t *testing.T) {
	const plain, scope = "/docker/" + containerID, "/system.slice/docker-" + containerID + ".scope"
	v1 := func(dir string) string {
		return "9:name=systemd:" + dir + "\n4:memory:" + dir + "\n2:cpu,cpuacct:" + dir + "\n0::/system.slice/containerd.service\n"
	}
	for _, c := range []struct {
		name, membership string
		files            map[string]string
		unreachable      bool
	}{
		{"v1 cgroupfs", v1(plain), v1Files(plain), false},
		{"v1 systemd", v1(scope), v1Files(scope), false},
		{"v1 with a cgroup parent", v1("/lab/h1/" + containerID), v1Files("/lab/h1/" + containerID), false},
		{"v1 host in a container", v1("/docker/outer" + plain), v1Files(plain), false},
		{"v2 cgroupfs", "0::" + plain + "\n", v2Files(plain), false},
		{"v2 systemd", "0::" + scope + "\n", v2Files(scope), false},
		{"v2 systemd in the container", "0::" + scope + "/init.scope\n", v2Files(scope), false},
		{"v2 host's tree in a cgroup namespace", "0::/../.." + plain + "\n", v2Files(plain), false},
		{"another process has the PID", "0::/user.slice\n", v2Files("/user.slice"), true},
		{"tree is not mounted", "0::" + scope + "\n", nil, true},
		{"v2 without the memory controller", "0::" + scope + "\n", map[string]string{"sys/fs/cgroup" + scope + "/cpu.stat": "usage_usec 1\n"}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			writeTree(t, root, c.files)
			writeTree(t, root, map[string]string{"proc/42/cgroup": c.membership})
			var got engine.Stats
			g, err := findCgroup(root, Container{ID: containerID, PID: 42})
			if err == nil {
				got, err = g.read()
			}
			if want := (engine.Stats{CPU: 1500 * time.Millisecond, Memory: 4000}); (err != nil) != c.unreachable || err == nil && got != want {
				t.Errorf("got %+v, %v; want %+v, unreachable: %v", got, err, want, c.unreachable)
			}
		})
	}
}
