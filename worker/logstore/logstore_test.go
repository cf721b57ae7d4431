package logstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
)

func randomLines(bytes int) (lines []string) {
	for i := range bytes / 1000 {
		var line strings.Builder
		fmt.Fprintf(&line, "%d ", i)
		for line.Len() < 1000 {
			line.WriteString(rand.Text())
		}
		lines = append(lines, line.String())
	}
	return lines
}

func (n *node) files() (paths []string, bytes int64) {
	paths, _ = filepath.Glob(filepath.Join(n.cfg.Dir, "*.zst")) // the pattern is valid
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || info.Mode().Perm() != 0o600 {
			n.t.Fatalf("%s: %v, %v", path, info, err)
		}
		bytes += info.Size()
	}
	return paths, bytes
}

func TestSavedAndLiveLinesAreReadOnceInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, nil)
		for i, id := range []string{"c", "a", "b"} {
			time.Sleep(time.Minute)
			n.run(id, "web", fmt.Sprint("start", i), fmt.Sprint("stop", i)).Revision = uint64(i + 1) //nolint:gosec // small
		}
		n.run("other", "db", "secret")
		n.remove("c")
		n.remove("other")
		if err := n.Save(t.Context(), "a"); err != nil { // the daemon ends before the removal
			t.Fatal(err)
		}
		n.restart(nil)
		n.search("web", lastHour()).expect(t, "start0 stop0 start1 stop1 start2 stop2")
		n.remove("a")
		n.search("web", lastHour()).expect(t, "start0 stop0 start1 stop1 start2 stop2")

		filter := lastHour()
		filter.Grep = "^sta"
		filter.Tail = new(1)
		n.search("web", filter).expect(t, "start0 start1 start2")
		n.search("web", tasklog.Filter{Since: time.Now().Add(-time.Minute), Until: time.Now().Add(-time.Microsecond)}).expect(t, "stop1 start2")
		n.send(tasklog.Search{Selectors: []tasklog.Selector{{Service: "web"}}, Revisions: []uint64{2}}).expect(t, "start1 stop1")
		n.send(tasklog.Search{Selectors: []tasklog.Selector{{TaskID: "task-c"}}}).expect(t, "start0 stop0")
	})
}

func TestInterruptedSaveStartsAgain(t *testing.T) {
	n := newNode(t, nil)
	lines := randomLines(2*segmentSize + 100_000)
	c := n.run("a", "web", lines...)
	c.lines, c.readErr = c.lines[:len(lines)-50], context.Canceled
	if err := n.Save(t.Context(), "a"); !errors.Is(err, context.Canceled) {
		t.Fatalf("the container must stay, but the error is %v", err)
	}
	if err := os.WriteFile(filepath.Join(n.cfg.Dir, ".half-written.zst"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.restart(nil)
	n.run("a", "web", lines...)
	n.remove("a")
	if got := n.search("web", lastHour()); !slices.Equal(got.texts, lines) || len(got.gaps) > 0 {
		t.Errorf("got %d of %d lines, and the gaps %v", len(got.texts), len(lines), got.gaps)
	}
	if paths, _ := n.files(); len(paths) != 3 {
		t.Errorf("files: %v", paths)
	}
}

func TestNoisyServiceEvictsOnlyItself(t *testing.T) {
	const limit = 6 << 20
	n := newNode(t, func(c *Config) { c.MaxBytes = limit })
	n.run("quiet", "db", "ready")
	n.remove("quiet")
	lines := randomLines(4 * segmentSize)
	n.run("noisy", "web", lines...)
	n.remove("noisy")
	n.restart(nil)
	n.search("db", lastHour()).expect(t, "ready")
	got := n.search("web", lastHour())
	if len(got.texts) == 0 || !slices.Equal(got.texts, lines[len(lines)-len(got.texts):]) || !slices.Equal(got.reasons, []tasklog.Reason{tasklog.Evicted}) {
		t.Fatalf("got %d lines that are not the latest, or the gaps %v", len(got.texts), got.gaps)
	}
	complete := n.search("web", tasklog.Filter{Since: got.gaps[0].Until.Add(time.Nanosecond)})
	if _, size := n.files(); size > limit || len(complete.texts) != len(got.texts) || len(complete.gaps) > 0 {
		t.Errorf("%d bytes; since the gap %d of %d lines, and %v", size, len(complete.texts), len(got.texts), complete.gaps)
	}
}

func TestLogsExpireButOutlastALowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, nil)
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { _ = n.Run(ctx) })
		for _, id := range []string{"old", "new"} {
			n.run(id, "web", id)
			n.remove(id)
			time.Sleep(4*24*time.Hour + time.Second)
		}
		n.search("web", tasklog.Filter{Since: time.Now().Add(-defaultRetention)}).expect(t, "new")
		n.search("web", tasklog.Filter{Grep: "."}).expect(t, "new", tasklog.Expired)
		recent := tasklog.Search{Selectors: []tasklog.Selector{{ServiceID: "web"}}, Removed: true, CreatedAt: time.Now().Add(-5 * 24 * time.Hour)}
		n.send(recent).expect(t, "new")

		n.Store.mu.Lock()
		n.free = 2 << 30 // what a manager needs
		n.Store.mu.Unlock()
		time.Sleep(trimPeriod)
		n.send(recent).expect(t, "new")
	})
}

func TestWhatIsNotSaved(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*node, *fakeContainer)
		texts  string
		gaps   []tasklog.Reason
	}{
		"exempt":          {change: func(_ *node, c *fakeContainer) { c.IsExempt = true }},
		"log driver none": {change: func(_ *node, c *fakeContainer) { c.openErr = errdefs.ErrNotImplemented }},
		"broken log":      {func(_ *node, c *fakeContainer) { c.readErr = io.ErrClosedPipe }, "one", []tasklog.Reason{tasklog.NotSaved}},
		"low disk":        {func(n *node, _ *fakeContainer) { n.free = 0 }, "one", nil},
		"failed write":    {func(n *node, _ *fakeContainer) { _ = os.RemoveAll(n.cfg.Dir) }, "", []tasklog.Reason{tasklog.NotSaved}},
		"deleted stack":   {change: func(n *node, _ *fakeContainer) { _, _ = n.Delete(t.Context(), tasklog.Deletion{Stack: "shop"}) }},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, nil)
			c.change(n, n.run("a", "web", "one"))
			n.remove("a")
			n.search("web", lastHour()).expect(t, c.texts, c.gaps...)
		})
	}
}

func TestALogDriverThatCannotBeReadIsNamed(t *testing.T) {
	n := newNode(t, nil)
	n.run("a", "web").openErr = errdefs.ErrNotImplemented
	n.search("web", lastHour()).expect(t, "", tasklog.NoLog)
}

func TestDeleteLeavesOtherStacks(t *testing.T) {
	n := newNode(t, nil)
	createdAt := time.Now()
	n.run("earlier", "web", "earlier")
	n.run("a", "web", "shop").StackCreatedAt = createdAt
	n.run("b", "blog", "blog").Stack = "blog"
	n.remove("earlier")
	n.remove("a")
	if found, err := n.Delete(t.Context(), tasklog.Deletion{Stack: "shop", StackCreatedAt: createdAt}); !found || err != nil {
		t.Fatal(found, err)
	}
	n.remove("b")
	n.restart(nil)
	n.search("web", lastHour()).expect(t, "earlier")
	n.search("blog", lastHour()).expect(t, "blog")
}

func TestTruncatedFileYieldsItsReadableLines(t *testing.T) {
	for _, keep := range []float64{0.5, 0.001} {
		n := newNode(t, nil)
		lines := randomLines(1 << 20)
		n.run("a", "web", lines...)
		n.remove("a")
		paths, size := n.files()
		if err := os.Truncate(paths[0], int64(float64(size)*keep)); err != nil {
			t.Fatal(err)
		}
		n.restart(nil)
		got := n.search("web", lastHour())
		isPrefix := len(got.texts) >= int(keep*800) && slices.Equal(got.texts, lines[:len(got.texts)])
		if !isPrefix || !slices.Equal(got.reasons, []tasklog.Reason{tasklog.Damaged}) {
			t.Errorf("%v of the file: %d lines, and the gaps %v", keep, len(got.texts), got.gaps)
		}
	}
}

func TestALossOnAFullDiskIsReportedAfterARestart(t *testing.T) {
	n := newNode(t, nil)
	c := n.run("a", "web", "lost")
	for _, blocked := range []segment{{Source: c.Source}, {Source: c.Source, Lost: tasklog.NotSaved}} {
		if err := os.Mkdir(n.path(&blocked), 0o700); err != nil { // no file can take its name
			t.Fatal(err)
		}
	}
	n.remove("a")
	n.search("db", lastHour()).expect(t, "")
	n.restart(nil)
	n.search("web", lastHour()).expect(t, "", tasklog.NotSaved)
	n.search("web", tasklog.Filter{Since: c.FinishedAt.Add(time.Second)}).expect(t, "")
}

func TestALongerRetentionDoesNotHideWhatHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, func(c *Config) { c.Retention = new(10 * time.Minute) })
		n.run("a", "web", "expired")
		n.remove("a")
		time.Sleep(30 * time.Minute)
		n.trim()
		for range 2 {
			n.restart(func(c *Config) { c.Retention = nil })
			n.search("web", lastHour()).expect(t, "", tasklog.NotSaved)
			n.search("web", tasklog.Filter{Since: time.Now().Add(-9 * time.Minute)}).expect(t, "")
		}
	})
}

func TestDamagedSettingsDeleteNoLogs(t *testing.T) {
	n := newNode(t, nil)
	n.run("a", "web", "kept")
	n.remove("a")
	if err := os.WriteFile(filepath.Join(n.cfg.Dir, stateFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.restart(nil)
	n.search("web", lastHour()).expect(t, "kept", tasklog.NotSaved)
}

func TestRetentionOfZeroKeepsNoLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, func(c *Config) { c.Retention = new(time.Duration(0)) })
		runAndRemove := func(id string) {
			time.Sleep(2 * time.Hour)
			n.run(id, "web", id)
			n.remove(id)
			time.Sleep(time.Second)
		}
		runAndRemove("off")
		got := n.search("web", lastHour())
		got.expect(t, "", tasklog.NotSaved)
		if paths, _ := n.files(); len(paths) > 0 || !strings.Contains(got.gaps[0].Message, "log-retention: 7d") {
			t.Errorf("files %v, gaps %v", paths, got.gaps)
		}
		n.search("db", lastHour()).expect(t, "")

		n.restart(func(c *Config) { c.Retention = new(24 * time.Hour) })
		runAndRemove("on")
		n.restart(nil)
		n.search("web", lastHour()).expect(t, "on")
		n.search("web", tasklog.Filter{Grep: "."}).expect(t, "on", tasklog.NotSaved)

		n.restart(func(c *Config) { c.Retention = new(time.Duration(0)) })
		n.search("web", lastHour()).expect(t, "", tasklog.NotSaved)
		if paths, _ := n.files(); len(paths) > 0 {
			t.Errorf("files: %v", paths)
		}
	})
}

func TestUpgradedNodeKeepsLogsByDefaultAlsoAfterADowngrade(t *testing.T) {
	for name, stored := range map[string]string{
		"no state":          "",
		"off by default":    `{"IsOnByDefault":false,"IsOn":false}`,
		"a week by setting": `{"IsOnByDefault":false,"IsOn":true,"Since":"2000-01-01T00:00:00Z","Retention":604800000000000}`,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, nil)
			path := filepath.Join(n.cfg.Dir, stateFile)
			err := os.Remove(path)
			if stored != "" {
				err = os.WriteFile(path, []byte(stored), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			n.restart(nil)
			time.Sleep(2 * time.Hour)
			n.run("a", "web", "kept")
			n.remove("a")
			n.restart(nil)
			n.search("web", lastHour()).expect(t, "kept")
			if data, err := os.ReadFile(path); !strings.Contains(string(data), `"IsOnByDefault":true`) {
				t.Errorf("%s: version 1.2.0 would delete the logs with the state %s (%v)", name, data, err)
			}
		})
	}
}

// stalledClient never reads its response.
type stalledClient struct {
	*httptest.ResponseRecorder
	gone <-chan struct{}
}

func (c stalledClient) Write([]byte) (int, error) {
	<-c.gone
	return 0, http.ErrAbortHandler
}

func TestStalledClientsDoNotBlockSearches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, nil)
		n.run("a", "web", randomLines(100_000)...)
		n.run("b", "db", "ready")
		gone := make(chan struct{})
		var stalled sync.WaitGroup
		for range concurrentSearches {
			stalled.Go(func() {
				request := tasklog.Search{Selectors: []tasklog.Selector{{ServiceID: "web"}}, Removed: true}
				_ = n.Search(t.Context(), stalledClient{httptest.NewRecorder(), gone}, request)
			})
		}
		synctest.Wait()
		n.search("db", lastHour()).expect(t, "ready")
		close(gone)
		stalled.Wait()
	})
}
