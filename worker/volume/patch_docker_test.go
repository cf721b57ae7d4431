//go:build docker

package volume

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/test/tiertest"
)

func (n *node) snapshot(from, to volumespec.Location) {
	n.t.Helper()
	_, err := n.Snapshot(n.ctx, volumerpc.SnapshotRequest{Pairs: []volumerpc.Pair{{From: from, To: to}}}, nil)
	n.ok(err)
}

// defineWrite defines a shell function that writes its input to a file, from a block on.
const defineWrite = "write() { dd of=$1 bs=4k seek=$2 conv=notrunc iflag=fullblock status=none; }; "

func needsInPlaceRsync(t *testing.T) {
	t.Helper()
	if !canRsyncUpdateInPlace(t.Context()) {
		tiertest.Unavailable(t, errors.New("it needs rsync "+minInPlaceRsync))
	}
}

func TestDockerInterruptedUpdateInPlaceIsCompleted(t *testing.T) {
	tiertest.FullOnly(t)
	needsInPlaceRsync(t)
	source := newNode(t)
	target := newNode(t)
	from, data := source.active(directory)
	to := target.of(volumespec.Directory)
	source.sh(data, populate+"; head -c 300M /dev/urandom >table")
	r, server := source.export(from, to, "target")
	r.Final = true
	_, err := target.Copy(target.ctx, r, nil)
	target.ok(err)
	copied := target.data(to)
	inode := target.sh(copied, "stat -c %i table")

	// Neither the size nor the mtime shows that the content has changed.
	source.sh(data, defineWrite+"touch -r table ../mtime; head -c 300M /dev/urandom | write table 0; touch -r ../mtime table; rm ../mtime")
	source.isSlow = true
	_, err = target.Copy(target.ctx, r, func(p volumespec.Progress) {
		if p.Bytes > 1<<20 {
			server.CloseClientConnections()
		}
	})
	target.fails(err, errdefs.IsUnavailable, "interrupted")
	target.sh(copied, fmt.Sprintf("cmp -n 4096 table %[1]s/table; if cmp -s table %[1]s/table; then exit 1; fi", data))

	_, err = target.Copy(target.ctx, r, nil)
	target.ok(err)
	target.same(data, copied)
	target.want(copied, "stat -c %i table", inode)
}

func TestDockerCopyBetweenNodesUpdatesLargeFilesInPlace(t *testing.T) {
	needsInPlaceRsync(t)
	source := newNode(t)
	target := newNode(t)
	from, data := source.active(directory)
	to := target.of(volumespec.Directory)
	copyAfter := func(script string) (inode string) {
		source.sh(data, defineWrite+script)
		r, _ := source.export(from, to, "target")
		r.Final = true
		_, err := target.Copy(target.ctx, r, nil)
		target.ok(err)
		target.same(data, target.data(to))
		return target.sh(target.data(to), "stat -c %i table")
	}
	first := copyAfter(populate + `
		head -c 80M /dev/urandom >table; chown 70 table; chmod 4640 table; chmod 1777 .
		for f in grows shrinks zeroed linked; do head -c 1M /dev/urandom >$f; done; ln linked alias`)
	second := copyAfter(`echo row | write table 9; echo more >>grows; truncate -s 500k shrinks; truncate -s 900k zeroed; truncate -s 1M zeroed
		rm alias; cp -p linked alias; echo split | write alias 3`)
	if second != first {
		t.Error("the table was written again whole")
	}
	copyAfter("truncate -s 200M grows")
	target.sh(target.data(to), "test $(stat -c %b grows) -lt 4096")
}

func TestDockerFirstSnapshotKeepsLargeFilesAsTheyAre(t *testing.T) {
	n := newNode(t)
	from, data := n.active(directory)
	to := n.location(directory)
	n.sh(data, populate+"\n"+defineWrite+`mkdir -p base/1; head -c 17M /dev/urandom >base/1/table; echo row | write sparse 1000
		cp base/1/table linked; ln linked alias; chown -R 12:34 base; chmod 4750 base/1/table; chmod 2755 base/1`)
	var reported []int64
	request := volumerpc.SnapshotRequest{Pairs: []volumerpc.Pair{{From: from, To: to}}, Precopy: true}
	_, err := n.Snapshot(n.ctx, request, func(p volumespec.Progress) { reported = append(reported, p.Bytes) })
	n.ok(err)
	n.same(data, n.data(to))
	n.want(n.data(to), "du -k sparse", n.sh(data, "du -k sparse"))
	if len(reported) < 3 || !slices.IsSorted(reported) {
		t.Errorf("the progress was %v", reported)
	}
}

func TestDockerSnapshotWritesOnlyChangedBlocks(t *testing.T) {
	for name, storage := range map[string]volumespec.Storage{"xfs": xfs, "directory": directory} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			from, data := n.active(storage)
			to := n.location(directory)
			n.sh(data, populate+"\n"+lookalikes+`
				for f in table grows shrinks linked replaced; do head -c 5M /dev/urandom >$f; done; ln linked alias; chmod u+s table`)
			n.snapshot(from, to)
			inode := n.sh(n.data(to), "stat -c %i table")
			n.sh(data, defineWrite+`echo row | write table 9; head -c 8k /dev/zero | write table 1100; touch -r bulk table
				echo more >>grows; truncate -s 4500k shrinks; rm alias; cp -p linked alias; echo split | write alias 3
				rm replaced; mkfifo replaced; rm -r blue; ln -s green blue; f=stale`+overwrite)
			for range 2 {
				n.snapshot(from, to)
				n.same(data, n.data(to))
			}
			n.want(n.data(to), "stat -c %i table", inode)
		})
	}
}

// clonedTable returns the snapshot of a file on XFS as it is when the pause ends.
func clonedTable(t *testing.T) (n *node, p *pass, table *os.File) {
	n = newNode(t)
	_, data := n.active(xfs)
	target := t.TempDir()
	n.sh(data, "head -c 16M /dev/urandom >table; sync table; touch "+target+"/table")
	table, err := os.OpenFile(filepath.Join(data, "table"), os.O_RDWR, 0)
	n.ok(err)
	t.Cleanup(func() { table.Close() })
	p = &pass{to: place{data: target}, localSource: data, clones: newCloneSet(data)}
	t.Cleanup(p.clones.close)
	n.ok(p.patchFiles(n.ctx))
	if len(p.clones.files) != 1 {
		t.Fatal("the file was not cloned")
	}
	return n, p, table
}

func TestDockerWritesAfterThePauseNeitherReachTheSnapshotNorFragmentTheVolume(t *testing.T) {
	n, p, table := clonedTable(t)
	const size = 16 << 20
	for range 10 {
		atPause, err := os.ReadFile(table.Name())
		n.ok(err)
		for range 8 {
			_, err := table.WriteAt([]byte("later"), rand.Int64N(size-5))
			n.ok(err)
		}
		n.ok(table.Sync())
		written, err := os.ReadFile(table.Name())
		n.ok(err)
		n.ok(applyClones(n.ctx, []*cloneSet{p.clones}))
		for file, want := range map[string][]byte{filepath.Join(p.to.data, "table"): atPause, table.Name(): written} {
			if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s has other content: %v", file, err)
			}
		}
		n.ok(p.patchFiles(n.ctx))
	}
	// Without defragmentation, each write adds up to two.
	extents := 0
	for _, count := range extentsPerWindow(n.ctx, table) {
		extents += count
	}
	if extents == 0 || extents > size/windowBytes*2*maxWindowExtents {
		t.Errorf("the file has %d extents after 80 writes", extents)
	}
}

func TestDockerClonesGiveWayToWrites(t *testing.T) {
	n, p, table := clonedTable(t)
	n.sh(filepath.Dir(table.Name()), "fallocate -l $(($(stat -f -c '%a * %S' .) * 2 / 3)) growth")
	n.fails(applyClones(n.ctx, []*cloneSet{p.clones}), isNoCloneRoom, "too little free space")
}

func isNoCloneRoom(err error) bool { return errors.Is(err, errNoCloneRoom) }
