package imagevolume_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"shoal/worker/imagevolume"
)

func TestFind(t *testing.T) {
	named := func(target string) mount.Mount {
		return mount.Mount{Type: mount.TypeVolume, Source: "v", Target: target}
	}
	withSubpath := named("/db")
	withSubpath.VolumeOptions = &mount.VolumeOptions{Subpath: "pg"}
	for name, c := range map[string]struct {
		mounts []mount.Mount
		tmpfs  string
		want   string // TARGET:DIR
	}{
		"below":           {mounts: []mount.Mount{named("/db/")}, want: "/db:data"},
		"below a subpath": {mounts: []mount.Mount{withSubpath}, want: "/db:pg/data"},
		"at the path":     {mounts: []mount.Mount{named("/db"), named("/db/data")}, want: "/db/data:."},
		"above":           {mounts: []mount.Mount{named("/db/data/a"), named("/db/data/b")}},
		"below and above": {mounts: []mount.Mount{named("/db/data/a"), named("/db")}, want: "/db:data"},
		"common prefix":   {mounts: []mount.Mount{named("/d"), named("/db/data2")}},
		"beside a bind":   {mounts: []mount.Mount{named("/d"), {Type: mount.TypeBind, Source: "/srv", Target: "/db"}}},
		"tmpfs":           {mounts: []mount.Mount{named("/db"), named("/db/data/a")}, tmpfs: "/db/data"},
		"anonymous":       {mounts: []mount.Mount{named("/db"), {Type: mount.TypeVolume, Target: "/db/data"}}},
		"below a bind":    {mounts: []mount.Mount{{Type: mount.TypeBind, Source: "/srv", Target: "/db"}}},
	} {
		host := &container.HostConfig{Mounts: c.mounts, Tmpfs: map[string]string{c.tmpfs: ""}}
		var got []string
		for _, o := range imagevolume.Find([]string{"/db/data/"}, c.mounts, host) {
			got = append(got, fmt.Sprint(o.Target, ":", o.Dir()))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
