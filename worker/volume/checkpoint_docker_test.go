//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
)

// lookalikes creates files that differ only in their data, and a larger one that never changes.
const lookalikes = `mkdir blue green; for f in blue/f green/f left right reset "$(printf 'odd\n\377')" stale mapped; do
	echo "$f" | md5sum >"$f"; touch -d 2020-01-02 "$f"; done; head -c 1M /dev/urandom >bulk; touch -d 2020-01-02 bulk`

// overwrite changes the data of the file $f, but not its size or mtime.
const overwrite = `; echo changed | dd of="$f" conv=notrunc status=none; touch -d 2020-01-02 "$f"`

// twoPasses is a copy between two nodes.
type twoPasses struct {
	*node
	request volumerpc.CopyRequest
	from    string
}

func newTwoPasses(t *testing.T, storage func(*node) volumespec.Storage) twoPasses {
	source, n := newNode(t), newNode(t)
	from, data := source.active(storage(source))
	n.sh(data, populate+"\n"+lookalikes)
	r, _ := source.export(from, n.of(volumespec.Directory), "target")
	return twoPasses{n, r, data}
}

func onXFS(*node) volumespec.Storage { return xfs }

// first runs a first pass, and shortens the margin of its checkpoint to a few clock ticks.
func (c twoPasses) first() *checkpoint {
	const margin = 50 * time.Millisecond
	written := time.Now()
	c.waitFor("the margin to pass", func() bool { return time.Since(written) > 2*margin })
	_, err := c.Copy(c.ctx, c.request, nil)
	c.ok(err)
	taken := c.checkpoints[c.request.To.ID]
	if taken != nil {
		taken.At = taken.At.Add(ctimeMargin - margin)
	}
	return taken
}

// final runs the final pass and checks the copy. A damaged copy of an unchanged file shows whether all data was read.
func (c twoPasses) final(wantAllRead bool) {
	c.t.Helper()
	to := c.data(c.request.To)
	c.sh(to, "f=bulk"+overwrite)
	c.request.Final = true
	_, err := c.Copy(c.ctx, c.request, nil)
	c.ok(err)
	if allRead := c.sh(to, "md5sum bulk") == c.sh(c.from, "md5sum bulk"); allRead != wantAllRead {
		c.t.Errorf("all data was read: %t, want %t", allRead, wantAllRead)
	}
	c.sh(c.from, "cp -p bulk "+to)
	c.same(c.from, to)
}

func TestDockerFinalPassFindsHiddenChanges(t *testing.T) {
	for name, storage := range map[string]func(*node) volumespec.Storage{
		"xfs": onXFS, "directory": func(*node) volumespec.Storage { return directory },
	} {
		t.Run(name, func(t *testing.T) {
			c := newTwoPasses(t, storage)
			c.first()
			c.sh(c.from, "f=stale"+overwrite)
			file, err := os.OpenFile(filepath.Join(c.from, "mapped"), os.O_RDWR, 0)
			c.ok(err)
			defer file.Close()
			mapped, err := unix.Mmap(int(file.Fd()), 0, 2, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
			c.ok(err)
			defer func() { c.ok(unix.Munmap(mapped)) }()
			mapped[0] = 'X'
			if c.first() == nil {
				t.Skip("this file system has no checkpoints")
			}
			mapped[1] = 'Y'
			c.sh(c.from, `swap() { mv $1 swapped; mv $2 $1; mv swapped $2; }; swap blue green; swap left right
				rm left; mkdir left; echo new >left/f
				rm hard; echo six >hard; for f in reset odd*; do :`+overwrite+"; done")
			c.final(false)
		})
	}
}

func TestDockerFinalPassReadsAllWithoutAValidCheckpoint(t *testing.T) {
	c := newTwoPasses(t, onXFS)
	for name, invalidate := range map[string]func(*checkpoint){
		"the clock was set":       func(p *checkpoint) { p.BootTime = p.BootTime.Add(time.Minute) },
		"the source has rebooted": func(p *checkpoint) { p.Source += "earlier" },
		"all files are recent":    func(p *checkpoint) { p.At = p.At.Add(-time.Hour) },
		"the target restarted":    func(*checkpoint) { clear(c.checkpoints) },
	} {
		t.Log(name)
		invalidate(c.first())
		c.final(true)
	}
	t.Log("a repeated final pass")
	c.first()
	c.final(false)
	c.final(true)

	t.Log("tmpfs")
	c = newTwoPasses(t, func(n *node) volumespec.Storage {
		return volumespec.Storage{Driver: volumespec.Directory, Path: n.tmpfs("32m")}
	})
	if c.first() != nil {
		t.Error("tmpfs does not update the ctime on every write through mmap, but has a checkpoint")
	}
}
