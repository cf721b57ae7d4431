package executor

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

// socketInRun has the Docker socket in /run.
type socketInRun struct{ Sockets }

func (socketInRun) Covers(m mount.Mount) ([]mount.Mount, error) {
	if m.Source != "/run" {
		return nil, nil
	}
	return []mount.Mount{{Type: mount.TypeBind, Source: "cover", Target: m.Target + "/docker.sock", ReadOnly: true}}, nil
}

func TestSocketsInReadOnlyDirectories(t *testing.T) {
	bind := func(source, target string, readOnly bool, propagation mount.Propagation) mount.Mount {
		return mount.Mount{Type: mount.TypeBind, Source: source, Target: target, ReadOnly: readOnly, BindOptions: &mount.BindOptions{Propagation: propagation}}
	}
	run, shared := bind("/run", "/host/run", true, ""), bind("/run", "/host/run", true, mount.PropagationRShared)
	for name, c := range map[string]struct {
		mounts []mount.Mount
		capAdd []string
		want   string
	}{
		"read-only":            {mounts: []mount.Mount{run}, want: "/run cover"},
		"writable":             {mounts: []mount.Mount{bind("/run", "/host/run", false, "")}, want: "/run"},
		"another directory":    {mounts: []mount.Mount{bind("/sys", "/sys", true, mount.PropagationRShared)}, want: "/sys:rshared"},
		"inside another mount": {mounts: []mount.Mount{bind("/srv", "/host", false, ""), run}, want: "/srv /run cover"},
		"with its own socket":  {mounts: []mount.Mount{run, bind("own", "/host/run/docker.sock", false, "")}, want: "/run own"},
		"shared":               {mounts: []mount.Mount{shared}, want: "/run:rslave cover"},
		"shared, and mounting": {mounts: []mount.Mount{shared}, capAdd: []string{"CAP_SYS_ADMIN"}, want: "/run:rshared"},
	} {
		host := &container.HostConfig{Mounts: c.mounts, CapAdd: c.capAdd}
		err := (&Executor{cfg: Config{Sockets: socketInRun{}}}).coverSockets(host)
		var got []string
		for _, m := range host.Mounts {
			if m.BindOptions != nil && m.BindOptions.Propagation != "" {
				m.Source = fmt.Sprint(m.Source, ":", m.BindOptions.Propagation)
			}
			got = append(got, m.Source)
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, %v; want %s", name, got, err, c.want)
		}
	}
}

// countedSockets covers one socket in each directory, and counts how often that is renewed.
type countedSockets struct{ reconnects atomic.Int32 }

func (*countedSockets) Substitute(string, bool) (string, error) { return "", nil }

func (*countedSockets) Covers(m mount.Mount) ([]mount.Mount, error) {
	return []mount.Mount{{Type: mount.TypeBind, Source: "/read-only.sock", Target: m.Target + "/docker.sock", ReadOnly: true}}, nil
}

func (s *countedSockets) Reconnect(int, string, string) error {
	s.reconnects.Add(1)
	return nil
}

// With live-restore, a container outlasts its engine, whose new socket then shows in a mounted directory.
func TestTheSocketOfARestartedEngineIsCoveredAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sockets := &countedSockets{}
		h := &harness{t: t, fake: enginetest.NewFake("probe"), sockets: sockets, seen: map[string][]taskstate.Status{}}
		h.boot()
		t.Cleanup(h.halt)
		task := aTask("t1", taskstate.Running)
		task.Spec.Task.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeBind, Source: "/run", Target: "/run", ReadOnly: true}}
		h.x.Set(set(task), true)
		h.after(time.Minute)
		before := sockets.reconnects.Load()
		h.fake.RestartLive()
		h.after(5 * time.Second)
		h.want("t1", taskstate.Running, "")
		if sockets.reconnects.Load() == before {
			t.Error("the socket was not covered again")
		}
	})
}
