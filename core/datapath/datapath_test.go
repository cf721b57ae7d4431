package datapath_test

import (
	"testing"

	"github.com/docker/docker/api/types/mount"

	"shoal/core/datapath"
)

func TestHostDirectory(t *testing.T) {
	for source, want := range map[string]string{
		"/srv/shop/":           "/srv/shop",
		"/var/lib/postgresql":  "/var/lib/postgresql",
		"/home/dev/shop/data":  "/home/dev/shop/data",
		"/etcd":                "/etcd",
		"/":                    "",
		"/var/log":             "",
		"/var/log/nginx":       "",
		"/var/lib/docker/x":    "",
		"/srv/agent.sock":      "",
		"/srv/{{.Task.Slot}}":  "",
		"/var/run/docker.sock": "",
	} {
		if got := datapath.HostDirectory(mount.Mount{Type: mount.TypeBind, Source: source}); got != want {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
	shared := mount.Mount{Type: mount.TypeBind, Source: "/mnt/fuse", BindOptions: &mount.BindOptions{Propagation: mount.PropagationRShared}}
	if got := datapath.HostDirectory(shared); got != "" {
		t.Errorf("a shared mount point counts as data: %q", got)
	}
}
