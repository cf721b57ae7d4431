package logstore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
	"shoal/internal/docker/dockerlog"
	"shoal/worker/logstore/logfile"
)

// zeroed is the text of a line in whose place a file has zero bytes.
const zeroed = "zeroed"

// writeFile gives a container the file of the driver json-file, and makes the engine's API fail. With a max-size the
// log counts as rotated, because its lines are older than the file.
func (n *node) writeFile(c *fakeContainer, maxSize string) {
	var data []byte
	for _, line := range c.lines {
		record := fmt.Appendf(nil, `{"log":"%s\n","stream":"stdout","time":%q}`+"\n", line.Text, line.Time.Format(time.RFC3339Nano))
		if string(line.Text) == zeroed {
			clear(record)
		}
		data = append(data, record...)
	}
	dir := n.t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, filepath.Base(dir)+"-json.log"), data, 0o600); err != nil {
		n.t.Fatal(err)
	}
	c.Files = logfile.Config{Dir: dir, Driver: "json-file", Options: map[string]string{"max-size": maxSize}}
	c.openErr = context.DeadlineExceeded
}

func TestRotationIsReportedInItsRange(t *testing.T) {
	n := newNode(t, nil)
	c := n.run("a", "web", "one", "two", "three")
	n.writeFile(c, "1k")
	ofTask := tasklog.Search{Selectors: []tasklog.Selector{{TaskID: c.TaskID}}, Filter: lastHour()}
	check := func() {
		t.Helper()
		n.search("web", lastHour()).expect(t, "one two three", tasklog.Rotated)
		n.send(ofTask).expect(t, "one two three", tasklog.Rotated)
		n.search("web", tasklog.Filter{Since: c.lines[1].Time}).expect(t, "two three")
	}
	check()
	n.search("web", tasklog.Filter{Since: c.CreatedAt, Tail: new(3)}).expect(t, "one two three")
	n.search("web", tasklog.Filter{Since: c.CreatedAt, Tail: new(4)}).expect(t, "one two three", tasklog.Rotated)
	n.remove("a")
	n.restart(nil)
	check()
}

func TestZeroBytesHideNoLaterLines(t *testing.T) {
	n := newNode(t, nil)
	c := n.run("a", "web", "one", zeroed, "three", "four")
	n.writeFile(c, "")
	check := func() {
		t.Helper()
		n.search("web", lastHour()).expect(t, "one three four", tasklog.Damaged)
		n.search("web", tasklog.Filter{Since: c.lines[3].Time}).expect(t, "four")
	}
	check()
	n.remove("a")
	n.restart(nil)
	check()
}

func TestRangesOfALargeFileNeedNoEngine(t *testing.T) {
	n := newNode(t, nil)
	lines := randomLines(segmentSize + 2*searchedPartSize)
	c := n.run("a", "web", lines...)
	n.writeFile(c, "")
	check := func() {
		t.Helper()
		for name, test := range map[string]struct {
			filter tasklog.Filter
			want   []string
		}{
			"all":            {lastHour(), lines},
			"recent":         {tasklog.Filter{Since: c.lines[6000].Time}, lines[6000:]},
			"middle":         {tasklog.Filter{Since: c.lines[1500].Time, Until: c.lines[3500].Time}, lines[1500:3501]},
			"tail":           {tasklog.Filter{Since: c.CreatedAt, Tail: new(2000)}, lines[len(lines)-2000:]},
			"tail of range":  {tasklog.Filter{Since: c.CreatedAt, Until: c.lines[99].Time, Tail: new(2)}, lines[98:100]},
			"tail of a grep": {tasklog.Filter{Since: c.CreatedAt, Grep: "^1?7 ", Tail: new(1)}, lines[17:18]},
			"no tail":        {tasklog.Filter{Since: c.CreatedAt, Tail: new(0)}, nil},
		} {
			if got := n.search("web", test.filter); !slices.Equal(got.texts, test.want) || len(got.gaps) > 0 {
				t.Errorf("%s: got %d of %d lines, and the gaps %v", name, len(got.texts), len(test.want), got.gaps)
			}
		}
	}
	check()
	n.remove("a")
	check()
}

func TestRecentLinesAreFoundWithoutReadingTheEarlierOnes(t *testing.T) {
	const parts = 100
	decoded := 0
	var all []logfile.Entries
	start := time.Now()
	for i := range parts {
		all = append(all, fakePart(start.Add(time.Duration(i)*time.Minute), &decoded))
	}
	left := skipEarlier(all, start.Add((parts-1)*time.Minute-time.Second))
	if len(left) != 2 || decoded > parts {
		t.Errorf("%d parts are left, after %d lines were decoded", len(left), decoded)
	}
}

// fakePart has a line each second of a minute, and counts those that are read.
func fakePart(start time.Time, decoded *int) logfile.Entries {
	return func(yield func(dockerlog.Entry, error) bool) {
		for second := range 60 {
			*decoded++
			if !yield(dockerlog.Entry{Time: start.Add(time.Duration(second) * time.Second)}, nil) {
				return
			}
		}
	}
}

func TestASaveThatRunsOutOfTimeKeepsTheNewestLines(t *testing.T) {
	lines := randomLines((newestLines + 100) * 1000)
	for name, hasFiles := range map[string]bool{"files": true, "API": false} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, nil)
			c := n.run("a", "web", lines...)
			if hasFiles {
				n.writeFile(c, "")
			}
			n.Store.cfg.Space = func() (free, total int64) { // is called after each file
				time.Sleep(maxSaveTime * 2 / 3)
				return 0, 0
			}
			n.remove("a")
			n.restart(nil)
			got := n.search("web", lastHour())
			areNewest := len(got.texts) > 0 && slices.Equal(got.texts, lines[len(lines)-len(got.texts):])
			if !areNewest || !slices.Equal(got.reasons, []tasklog.Reason{tasklog.NotSaved}) {
				t.Fatalf("%s: got %d lines; the newest: %t; gaps: %v", name, len(got.texts), areNewest, got.gaps)
			}
			if first := c.lines[len(lines)-len(got.texts)]; !got.gaps[0].Until.Equal(first.Time) {
				t.Errorf("%s: the gap ends at %s, and the first line is of %s", name, got.gaps[0].Until, first.Time)
			}
		})
	}
}

func TestASlowInspectionLosesNoLogSilently(t *testing.T) {
	for name, c := range map[string]struct {
		delay   time.Duration
		listErr error
		texts   string
		gaps    []tasklog.Reason
	}{
		"slow":           {delay: inspectTime / 2, texts: "one"},
		"stuck":          {delay: time.Hour, gaps: []tasklog.Reason{tasklog.NotSaved}},
		"engine is down": {delay: time.Hour, listErr: errdefs.ErrUnavailable, texts: "one"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, nil)
				container := n.run("a", "web", "one")
				container.inspectDelay = c.delay
				n.listErr = c.listErr
				err := n.Save(t.Context(), "a")
				if !errors.Is(err, c.listErr) {
					t.Fatalf("got the error %v, want %v", err, c.listErr)
				}
				n.listErr = nil
				if err != nil { // the removal is tried again
					container.inspectDelay = 0
					n.remove("a")
				}
				delete(n.containers, "a")
				n.search("web", lastHour()).expect(t, c.texts, c.gaps...)
			})
		})
	}
}

func TestALowDiskKeepsAFloorOfLogs(t *testing.T) {
	n := newNode(t, nil)
	n.run("quiet", "db", "ready")
	n.remove("quiet")
	lines := randomLines(2 * floorBytes)
	n.run("noisy", "web", lines...)
	n.remove("noisy")
	n.free = 0
	n.trim()
	n.search("db", lastHour()).expect(t, "ready")
	got := n.search("web", lastHour())
	keepsNewest := slices.Contains(got.texts, lines[len(lines)-1])
	_, size := n.files()
	isAtFloor := size <= floorBytes && size > floorBytes-segmentSize
	if !keepsNewest || !isAtFloor || !slices.Equal(got.reasons, []tasklog.Reason{tasklog.Evicted}) {
		t.Errorf("%d bytes with %d lines, and the gaps %v", size, len(got.texts), got.gaps)
	}
}
