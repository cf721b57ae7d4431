//go:build docker

package volume

import (
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
)

func TestDockerCopiesLeaveHeadroom(t *testing.T) {
	n := newNode(t)
	s := volumespec.Storage{Driver: volumespec.Directory, Path: n.tmpfs("20m")} // a margin of 4 MiB
	from, data := n.active(s)
	n.sh(data, "for f in a b c; do head -c 1M /dev/urandom >$f; done")
	from.Size = 9 << 20
	elsewhere, _ := n.active(directory)
	elsewhere.Size = 1 << 30
	room := volumerpc.Headroom{Reservations: []volumespec.Location{elsewhere, from}}
	take := func(to volumespec.Location, h volumerpc.Headroom) error {
		_, err := n.Snapshot(n.ctx, volumerpc.SnapshotRequest{Pairs: []volumerpc.Pair{{From: from, To: to}}, Headroom: h}, nil)
		return err
	}
	first := n.location(s)
	n.ok(take(first, room))

	running := n.newHeadroom(&room)
	n.ok(running.admit(n.ctx, data, 3<<20, 0))
	n.fails(take(n.location(s), room), errdefs.IsUnavailable, "other copies")
	running.release()
	n.ok(take(n.location(s), room))

	const full = "and 10MiB must stay free"
	n.fails(take(n.location(s), room), errdefs.IsResourceExhausted, full)
	_, err := n.Copy(n.ctx, volumerpc.CopyRequest{From: from, To: n.location(s), Final: true, Headroom: &room}, nil)
	n.fails(err, errdefs.IsResourceExhausted, full)

	// A request without reservations.
	n.ok(take(n.location(s), volumerpc.Headroom{}))
	n.ok(take(n.location(s), volumerpc.Headroom{}))
	n.fails(take(n.location(s), volumerpc.Headroom{}), errdefs.IsResourceExhausted, "and 4MiB must stay free")
	n.ok(take(first, room)) // a refresh that does not grow
}

func TestDockerSplitHardLinks(t *testing.T) {
	n := newNode(t)
	from, data := n.active(directory)
	n.sh(data, "mkdir d; echo rows >a; ln a b; ln a d/c; ln a e; touch -d 2020-01-02 d")
	copied, snapshot := n.location(directory), n.location(directory)
	const links = "stat -c '%n %h %a %y' a b d d/c e; find . -samefile a | sort"
	for _, change := range []string{"", "cp -p a t; mv t b; chmod 600 a", "ln -f b e"} {
		n.sh(data, change)
		_, err := n.Copy(n.ctx, volumerpc.CopyRequest{From: from, To: copied, Final: true}, nil)
		n.ok(err)
		_, err = n.Snapshot(n.ctx, volumerpc.SnapshotRequest{Pairs: []volumerpc.Pair{{From: from, To: snapshot}}}, nil)
		n.ok(err)
		n.want(n.data(copied), links, n.sh(data, links))
		n.want(n.data(snapshot), links, n.sh(data, links))
	}
}
