//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/id"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

func TestDockerLifeOfALocation(t *testing.T) {
	image := enginetest.Image(t)
	for _, driver := range []volumespec.Driver{volumespec.Docker, volumespec.Directory, volumespec.XFS, volumespec.Shared} {
		t.Run(string(driver), func(t *testing.T) {
			if driver == volumespec.XFS || driver == volumespec.Shared {
				tiertest.FullOnly(t)
			}
			n := newNode(t)
			n.image = image
			s := volumespec.Storage{Driver: driver}
			if driver == volumespec.Shared {
				s.Path = t.TempDir()
			}
			l := n.location(s)
			first := n.task("db.1", assignment.Volume{Location: l, Create: true, Owner: "70:71"})
			n.want(n.inside(first), "stat -c %u:%g .; head -c 1M /dev/zero >big; echo rows >f", "70:71")
			var o volumerpc.Observation
			n.waitFor("a measurement", func() bool { o, _ = n.observe(l); return o.Used != nil })
			if l.Identity = o.Identity; !o.Exists || !o.InUse || *o.Used < 1<<20 || (o.Identity != "") != (driver == volumespec.Docker) {
				t.Fatalf("observed %+v", o)
			}
			n.fails(n.SetAside(n.ctx, l), errdefs.IsUnavailable, first)
			n.kill(first)
			n.fails(n.Delete(n.ctx, l), errdefs.IsConflict, "deleted only from the trash")
			n.ok(n.SetAside(n.ctx, l))
			n.ok(n.SetAside(n.ctx, l))
			if _, err := n.prepare("db.1", assignment.Volume{Location: l}); !errdefs.IsFailedPrecondition(err) {
				t.Fatalf("a location that was set aside can be mounted: %v", err)
			}

			l.EngineName += "-undeleted"
			var err error
			for range 2 {
				l.Identity, err = n.Activate(n.ctx, l)
				n.ok(err)
				n.ok(n.Create(n.ctx, l)) // delayed
			}
			second := n.task("db.1", assignment.Volume{Location: l})
			n.want(n.inside(second), "cat f", "rows")
			n.kill(second)
			stale := l // as a standby copy or in the trash, where it had no identity
			stale.Identity, stale.EngineName = "", "earlier"
			n.fails(n.Delete(n.ctx, stale), errdefs.IsConflict, "deleted only from the trash")
			n.ok(n.SetAside(n.ctx, l))
			_, err = n.Copy(n.ctx, volumerpc.CopyRequest{From: n.of(volumespec.Directory), To: l}, nil)
			n.fails(err, errdefs.IsConflict, "cannot be overwritten")
			n.ok(n.Delete(n.ctx, l))
			n.ok(n.Delete(n.ctx, l))
			if o, ok := n.observe(l); !ok || o.Exists {
				t.Errorf("after Delete: %+v, examined %t", o, ok)
			}
			n.want(n.cfg.Parent, "ls; docker volume ls -qf name="+l.EngineName, "")
			_, err = n.prepare("db.1", assignment.Volume{Source: "db_data", Location: l})
			n.fails(err, errdefs.IsFailedPrecondition, "volume db_data is lost")
		})
	}
}

func TestDockerAdmission(t *testing.T) {
	tiertest.FullOnly(t)
	n := newNode(t)
	n.image = enginetest.Image(t)
	l, data := n.active(directory)
	n.ok(n.engine.RemoveVolume(n.ctx, l.EngineName)) // as a prune does
	exclusive, sole := assignment.Volume{Location: l, Exclusive: true}, assignment.Volume{Location: l, Sole: true}
	n.task("reader.1", assignment.Volume{Location: l, ReadOnly: true})
	old := n.task("db.1", sole)
	other := n.task("db.2", exclusive)
	next, err := n.prepare("db.1", exclusive)
	n.ok(err)
	n.fails(n.start(next, exclusive), errdefs.IsUnavailable, old)
	n.kill(old)
	n.fails(n.start(next, sole), errdefs.IsUnavailable, other)
	n.ok(n.start(next, exclusive))

	n.sh(data, "ln -s "+t.TempDir()+" out")
	_, err = n.Prepare(n.ctx, assignment.Volume{Location: l, Create: true}, mount.Mount{VolumeOptions: &mount.VolumeOptions{Subpath: "out/sub"}})
	n.fails(err, errdefs.IsInvalidArgument, "subpath")
	n.want(data, "ls out/", "")

	// A plain volume is replaced between the two checks.
	l, data = n.active(plain)
	next, err = n.prepare("db.3", assignment.Volume{Location: l})
	n.ok(err)
	n.sh("/", "rmdir "+data+"; mkdir "+data)
	n.fails(n.start(next, assignment.Volume{Location: l}), errdefs.IsFailedPrecondition, "removed and created again")
}

func TestDockerOtherVolumesAreLeftAlone(t *testing.T) {
	n := newNode(t)
	l, data := n.active(plain)
	n.sh(data, "echo mine >f")
	other := l
	other.ID, other.Identity = id.New(), "1-2.3"
	n.fails(n.SetAside(n.ctx, other), errdefs.IsNotFound, "replaced")
	n.ok(n.Delete(n.ctx, other))
	other.Identity = ""
	n.ok(n.Delete(n.ctx, other))
	for _, other.Driver = range []volumespec.Driver{volumespec.Docker, volumespec.Directory} {
		n.ok(n.Create(n.ctx, other))
		_, err := n.Activate(n.ctx, other)
		n.fails(err, errdefs.IsConflict, l.EngineName)
		n.ok(n.SetAside(n.ctx, other))
		n.ok(n.Delete(n.ctx, other))
	}
	n.want(data, "cat f", "mine")

	dir := t.TempDir()
	external := n.location(volumespec.Storage{Driver: volumespec.Directory, Path: dir})
	external.External = true
	n.sh(dir, "echo theirs >f")
	_, err := n.Activate(n.ctx, external)
	n.ok(err)
	_, err = n.Copy(n.ctx, volumerpc.CopyRequest{From: l, To: external}, nil)
	n.fails(err, errdefs.IsFailedPrecondition, "external")

	bound, memory := n.of(volumespec.Docker), n.of(volumespec.Docker)
	n.sh(dir, "docker volume create -o type=none -o o=bind -o device=$PWD "+bound.EngineName+"; docker volume create -o type=tmpfs -o device=tmpfs "+memory.EngineName)
	inventory, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{Paths: []string{"", dir, dir + "/missing"}})
	n.ok(err)
	listed := map[string]volumerpc.EngineVolume{}
	for _, v := range inventory.Engine {
		listed[v.Name] = v
	}
	if listed[l.EngineName].Identity != l.Identity || !listed[bound.EngineName].External || listed[external.EngineName].Name+listed[memory.EngineName].Name != "" {
		t.Errorf("listed %v", listed)
	}
	if !slices.Contains(inventory.Remote, memory.EngineName) || slices.Contains(inventory.Remote, external.EngineName) {
		t.Errorf("remote volumes %v", inventory.Remote)
	}
	if len(inventory.Space) != 2 || inventory.Space[""].Free == 0 || !slices.Equal(inventory.Tools, []string{"rsync", "restic", "xfsprogs"}) {
		t.Errorf("space %v, tools %v", inventory.Space, inventory.Tools)
	}
	bound.External = true
	n.ok(n.SetAside(n.ctx, bound))
	n.ok(n.SetAside(n.ctx, bound))
	bound.Identity, err = n.Activate(n.ctx, bound)
	n.ok(err)
	if n.data(bound) != dir {
		t.Errorf("undeleted volume is at %s", n.data(bound))
	}
	n.ok(n.Delete(n.ctx, bound))
	n.ok(n.Delete(n.ctx, external))
	n.want(dir, "ls; cat f", "f\ntheirs")
}

// Each script leaves what a crash would. Whichever call comes next must find the data.
func TestDockerMovesSurviveACrash(t *testing.T) {
	tiertest.FullOnly(t)
	for name, c := range map[string]struct{ script string }{
		"recorded":              {""},
		"half copied out":       {"mkdir $DIR/partial; echo junk >$DIR/partial/junk"},
		"copied, then written":  {"cp -a $DATA $DIR/data; echo outdated >$DIR/data/suid"},
		"moved out":             {"mv $DATA $DIR/data"},
		"engine volume created": {"mv $DATA $DIR/data; docker volume rm $NAME; docker volume create --label " + stagedLabel + "=$ID $NAME"},
		"half copied in":        {"mv $DATA $DIR/data; mkdir $DATA $DATA.shoal; echo junk >$DATA.shoal/junk"},
	} {
		for _, next := range []string{"activate", "set aside", "set aside on another file system"} {
			t.Run(name+", "+next, func(t *testing.T) {
				n := newNode(t)
				if next != "set aside" {
					n.cfg.Parent = n.tmpfs("32m")
				}
				l := n.of(volumespec.Docker)
				v, err := n.engine.CreateVolume(n.ctx, engine.Volume{Name: l.EngineName})
				n.ok(err)
				n.sh(v.Mountpoint, populate)
				want := n.sh(v.Mountpoint, fingerprint)
				p, err := n.locate(n.ctx, l)
				n.ok(err)
				l.Identity, _ = identityOf(v.Mountpoint)
				shell, _ := identityOf(filepath.Dir(v.Mountpoint))
				n.ok(p.save(record{Name: v.Name, Live: l.Identity, Shell: shell}))
				n.sh("/", "DIR="+p.dir+" DATA="+v.Mountpoint+" NAME="+v.Name+" ID="+l.ID+"; "+c.script)
				if next != "activate" {
					n.ok(n.SetAside(n.ctx, l))
					n.want("/", "docker volume ls -qf name="+v.Name, "")
				}
				l.Identity, err = n.Activate(n.ctx, l)
				n.ok(err)
				n.want(v.Mountpoint, fingerprint, want)
				n.want(p.dir, "test -e data || echo gone", "gone")
				if o, _ := n.observe(l); o.Identity != l.Identity {
					t.Errorf("observed %+v, want identity %s", o, l.Identity)
				}
			})
		}
	}
}

func TestDockerImageEnforcesItsSizeAndGrows(t *testing.T) {
	tiertest.FullOnly(t)
	n := newNode(t)
	n.image = enginetest.Image(t)
	l, data := n.active(xfs)
	dir := filepath.Join(n.cfg.Parent, l.ID)
	n.sh(data, "echo rows >f")
	n.sh(dir, "umount mnt") // a reboot
	inside := n.inside(n.task("db.1", assignment.Volume{Location: l}))
	n.want(inside, "cat f; fallocate -l 400M big 2>/dev/null || echo full; rm big", "rows\nfull")
	l.Size = 1 << 60
	n.fails(n.Resize(n.ctx, l), errdefs.IsFailedPrecondition, "not enough space")
	l.Size = 600 << 20
	n.ok(n.Resize(n.ctx, l))
	n.ok(n.Resize(n.ctx, l))
	n.sh(inside, "fallocate -l 400M big")
	n.want(dir, "echo $(($(stat -c %b image) / 2048)); losetup -nO AUTOCLEAR,DIO -j image | xargs", "600\n1 1")
}

func TestDockerSharedStorage(t *testing.T) {
	n, peer := newNode(t), newNode(t)
	s := volumespec.Storage{Driver: volumespec.Shared, Path: t.TempDir()}
	l, data := n.active(s)
	n.sh(data, "echo rows >f")
	// This node misses that another one sets the location aside and reuses its name.
	n.sh(data, "rm ../active")
	next := peer.location(s)
	next.EngineName = l.EngineName
	_, err := n.Prepare(n.ctx, assignment.Volume{Location: next, Create: true}, mount.Mount{})
	n.ok(err)
	n.want("/", "docker volume inspect -f {{.Options.device}} "+l.EngineName, peer.data(next))
	n.want(data, "cat f", "rows")

	for _, l.Path = range []string{s.Path + "/missing", t.TempDir()} { // the second is an empty mount point
		if o, ok := n.observe(l); ok {
			t.Errorf("%s was examined: %+v", l.Path, o)
		}
		_, err = n.Prepare(n.ctx, assignment.Volume{Location: l}, mount.Mount{})
		n.fails(err, errdefs.IsUnavailable, "mounted")
	}
}

// The test's mount program stands in for the kernel's NFS client.
func TestDockerNFS(t *testing.T) {
	n, bin, export := newNode(t), t.TempDir(), t.TempDir()
	n.ok(os.WriteFile(bin+"/mount", []byte("#!/bin/sh\necho $1 $2 $4 $6 >>"+bin+"/calls; exec /bin/mount --bind "+export+" $7\n"), 0o700))
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	s := volumespec.Storage{Driver: volumespec.NFS, Server: "127.0.0.1", Path: "/srv", Options: map[string]string{"vers": "4", "hard": ""}}
	unmount := func() { n.sh("/", "umount "+nfsMountPoint(n.cfg.Parent, s)) }
	t.Cleanup(unmount)
	l, data := n.active(s)
	n.sh(data, "echo rows >f")
	n.want(export, "cat "+l.ID+"/data/f "+bin+"/calls", "rows\n-t nfs hard,vers=4,addr=127.0.0.1 127.0.0.1:/srv")
	unmount() // a reboot
	if o, _ := n.observe(l); !o.Exists {
		t.Errorf("observed %+v", o)
	}
}

func TestDockerLinksAreNotFollowed(t *testing.T) {
	n, outside := newNode(t), t.TempDir()
	from, _ := n.active(directory)
	n.sh(outside, "mkdir data; echo keep >data/f")
	for _, script := range []string{"ln -s " + outside + " $ID", "mkdir $ID; ln -s " + outside + "/data $ID/data"} {
		l := n.of(volumespec.Directory)
		n.sh(n.cfg.Parent, "ID="+l.ID+"; "+script)
		_, err := n.Copy(n.ctx, volumerpc.CopyRequest{From: from, To: l}, nil)
		n.fails(err, errdefs.IsFailedPrecondition, "not a directory")
		_, err = n.Activate(n.ctx, l)
		n.fails(err, errdefs.IsNotFound, "symbolic link")
		n.ok(n.Delete(n.ctx, l))
	}
	n.want(outside, "find . -type f | xargs cat", "keep")
}

func TestDockerUnrecordedLocations(t *testing.T) {
	n := newNode(t)
	storage := volumespec.Storage{Driver: volumespec.Directory}
	known, _ := n.active(storage)
	unknown, _ := n.active(storage)
	n.ok(n.Create(t.Context(), n.location(storage))) // inactive, like a snapshot
	got, err := n.Inventory(t.Context(), volumerpc.InventoryRequest{Locations: []volumespec.Location{known}, Paths: []string{""}})
	n.ok(err)
	if list := got.Found; len(list) != 1 || !list[0].Active || list[0].Location.ID != unknown.ID || list[0].Location.EngineName != unknown.EngineName {
		t.Errorf("unrecorded: %+v, want only %s", list, unknown.ID)
	}
}

func TestDockerUnreadableLocationMakesTheInventoryPartial(t *testing.T) {
	n := newNode(t)
	l, _ := n.active(plain)
	labels := map[string]volumerpc.Label{l.ID: {Name: l.EngineName}}
	partial := func(known ...volumespec.Location) bool {
		got, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{Paths: []string{""}, Locations: known, Labels: labels})
		n.ok(err)
		return got.Partial
	}
	if partial() || partial(l) {
		t.Error("the inventory of a healthy node is partial")
	}
	n.sh(n.cfg.Parent, "echo damaged >"+l.ID+"/"+recordFile)
	if !partial() || !partial(l) {
		t.Error("the inventory is complete without the location")
	}
}

func TestDockerLabelsOutliveTheRecords(t *testing.T) {
	for _, storage := range []volumespec.Storage{directory, plain} {
		n := newNode(t)
		l, data := n.active(storage)
		n.sh(data, "touch -d 2030-01-02 f")
		inventory := func(label *volumerpc.Label) volumerpc.Inventory {
			r := volumerpc.InventoryRequest{Paths: []string{""}, Dated: []string{l.ID}}
			if label != nil {
				r.Locations, r.Labels = []volumespec.Location{l}, map[string]volumerpc.Label{l.ID: *label}
			}
			got, err := n.Inventory(n.ctx, r)
			n.ok(err)
			return got
		}
		wantFound := func(what string, got volumerpc.Inventory, active bool, label *volumerpc.Label) {
			if len(got.Found) != 1 || got.Found[0].Active != active || got.Found[0].Location.Driver != l.Driver ||
				!reflect.DeepEqual(got.Found[0].Label, label) {
				t.Errorf("%s, %s: found %+v, want active=%v with %+v", l.Driver, what, got.Found, active, label)
			}
		}
		live, trashed := &volumerpc.Label{Epoch: 1, Name: l.EngineName, Slots: []string{"db.1"}}, &volumerpc.Label{Epoch: 2, Trashed: true}
		if o := inventory(live).Locations[l.ID]; o.SetAside || o.WrittenAt.Year() != 2030 {
			t.Errorf("%s: observed %+v", l.Driver, o)
		}
		wantFound("without a record", inventory(nil), true, live)
		wantFound("recorded as trash", inventory(trashed), true, live)

		n.ok(n.SetAside(n.ctx, l))
		inventory(trashed)
		wantFound("set aside", inventory(nil), false, trashed)
		if o := inventory(live).Locations[l.ID]; !o.SetAside || !reflect.DeepEqual(o.Label, trashed) {
			t.Errorf("%s, recorded as live: observed %+v", l.Driver, o)
		}
	}
}

func TestDockerCopiesThatWereNeverActive(t *testing.T) {
	n := newNode(t)
	from, _ := n.active(directory)
	complete, torn, trashed := n.of(volumespec.Directory), n.of(volumespec.Directory), n.of(volumespec.Directory)
	for _, r := range []volumerpc.CopyRequest{{To: complete, Final: true}, {To: torn}, {To: trashed, Final: true}} {
		r.From = from
		_, err := n.Copy(n.ctx, r, nil)
		n.ok(err)
	}
	_, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{
		Locations: []volumespec.Location{trashed}, Labels: map[string]volumerpc.Label{trashed.ID: {Name: "db", Trashed: true}},
	})
	n.ok(err)
	got, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{Locations: []volumespec.Location{from}, Paths: []string{""}, Copies: true})
	n.ok(err)
	if len(got.Found) != 1 || got.Found[0].Location.ID != trashed.ID || len(got.Copies) != 2 {
		t.Fatalf("found %+v, and the copies %+v", got.Found, got.Copies)
	}
	for _, c := range got.Copies {
		if c.Incomplete != (c.Location.ID == torn.ID) {
			t.Errorf("copy %+v", c)
		}
	}
}

func TestDockerWriterWaitsForATaskThatIsStopping(t *testing.T) {
	n := newNode(t)
	n.image = enginetest.Image(t)
	v := assignment.Volume{Location: n.of(volumespec.Directory), Create: true, Exclusive: true}
	n.cfg.Wanted = func(string) bool { return true }
	old := n.task("db.1", v)
	n.kill(n.task("sharer.1", v))
	n.cfg.Wanted = func(taskID string) bool { return taskID != old }
	renamed, err := n.prepare("store.1", v)
	n.ok(err)
	n.fails(n.start(renamed, v), errdefs.IsUnavailable, "waiting for container "+old)
	n.kill(old)
	n.ok(n.start(renamed, v))
}
