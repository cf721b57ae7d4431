package volume

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
)

func TestHungStorageCostsOneGoroutineAndOneWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p probes
		calls, recovered, began := 0, make(chan struct{}), time.Now()
		hang := func() (int, error) { calls++; <-recovered; return calls, nil }
		for range 100 {
			if _, err := probe(t.Context(), &p, "/nfs", hang); !errdefs.IsUnavailable(err) {
				t.Fatal(err)
			}
		}
		if waited := time.Since(began); waited != probeTime {
			t.Errorf("waited %s", waited)
		}
		close(recovered)
		synctest.Wait()
		if got, err := probe(t.Context(), &p, "/nfs", hang); got != 2 || err != nil {
			t.Errorf("after recovery: call %d, %v", got, err)
		}
	})
}

func TestLockModes(t *testing.T) {
	const shares, waits, supersedes = "shares", "waits", "supersedes"
	for held, outcomes := range map[mode][4]string{ // for using, reading, filling and changing
		using:    {waits, shares, waits, waits},
		reading:  {shares, shares, supersedes, supersedes},
		filling:  {waits, waits, supersedes, supersedes},
		changing: {waits, waits, waits, waits},
	} {
		for next, want := range outcomes {
			synctest.Test(t, func(t *testing.T) {
				var l locks
				first, _, _ := l.acquire(t.Context(), held, "a")
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				got := waits
				if _, _, err := l.acquire(ctx, mode(next), "b", "a"); err == nil {
					got = shares
				} else if errdefs.IsUnavailable(context.Cause(first)) {
					got = supersedes
				}
				if got != want {
					t.Errorf("mode %d after %d %s, want: %s", next, held, got, want)
				}
			})
		}
	}
}

func TestBadInput(t *testing.T) {
	at := func(d volumespec.Driver, path string) volumespec.Storage {
		return volumespec.Storage{Driver: d, Path: path}
	}
	for _, l := range []volumespec.Location{
		{Storage: at(volumespec.Directory, "")},
		{ID: "..", Storage: at(volumespec.Directory, "")},
		{ID: "a/b", Storage: at(volumespec.Directory, "")},
		{ID: "a", Storage: at(volumespec.Docker, ""), EngineName: "../x"},
		{ID: "a", Storage: at(volumespec.Directory, "relative")},
		{ID: "a", Storage: at(volumespec.Directory, "/srv/..")},
		{ID: "a", Storage: at(volumespec.Directory, "/"), External: true},
		{ID: "a", Storage: at(volumespec.Shared, "")},
		{ID: "a", Storage: at(volumespec.NFS, "/srv")},
		{ID: "a", Storage: at(volumespec.Plugin, "")},
		{ID: "a", Storage: at("zfs", "")},
	} {
		if _, err := (&Agent{dataRoot: t.TempDir()}).placeOf(t.Context(), l); !errdefs.IsInvalidArgument(err) {
			t.Errorf("%+v: %v", l, err)
		}
	}
	for _, owner := range []string{"postgres", "-1", "1:", "1:2:3"} {
		if _, _, err := parseOwner(owner); !errdefs.IsInvalidArgument(err) {
			t.Errorf("owner %q: %v", owner, err)
		}
	}
	for _, r := range []repository{
		{URL: "relative", Password: "hunter2"},
		{URL: "/repo"},
		{URL: "/repo", Password: "hunter2", Env: []string{"RESTIC_PASSWORD_COMMAND=hunter2"}},
		{URL: "/repo", Password: "hunter2", Env: []string{"hunter2"}},
		{URL: "/repo", Password: "hunter2", Env: []string{"AWS_SHARED_CREDENTIALS_FILE=/hunter2"}},
	} {
		if err := r.check(); !errdefs.IsInvalidArgument(err) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("repository %s: %v", r.URL, err)
		}
	}
}
