package problem

import (
	"fmt"
	"time"

	"github.com/docker/go-units"

	"shoal/api/volumespec"
	"shoal/internal/text/shellword"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// minLongPauses keeps one busy moment of a disk from being a problem.
	minLongPauses = 2
	// minSlowBytes is the size below which the amount of data does not explain a long pause.
	minSlowBytes = 256 << 20
	// veryLongPause is a problem even if no other class would shorten it.
	veryLongPause = 10 * time.Second
	// recoveredPause is the pause below which that problem ends for a small volume.
	recoveredPause = veryLongPause / 2
)

// longPauses finds the volumes whose scheduled snapshots, standby copies or backups keep stalling their writers.
func longPauses(f facts) (found []condition) {
	for p := range f.view.PersistentVolumes("") {
		pauses := p.LongPauses
		if pauses == nil || pauses.Count < minLongPauses || !p.Live() || !isCopiedOnSchedule(f.view, p) {
			continue
		}
		c := ofVolume(f.view, p, "pause/"+p.ID)
		c.summary = "copies of volume " + c.object.Name + " pause its tasks for a long time"
		last := "the last pause took " + pauses.Last.Round(100*time.Millisecond).String()
		size := roomySize(p)
		isXFS := p.Location.Driver == volumespec.XFS
		isLarge := pauses.Bytes >= minSlowBytes
		hasRecovered := !isLarge && pauses.Last < recoveredPause
		switch {
		case !isXFS && p.Location.Driver.Local() && isLarge:
			c.cause = last + "; in class " + p.Class + ", it grows with the size of the changed files"
			c.fix = moveToXFS(f.view, c.object.Name, size)
		case isXFS && pauses.Bytes > p.Location.Size/4*3:
			c.cause = last + ", and the volume has little free space for clones of its files"
			c.fix = "shoal volume resize " + p.Name + " " + size
		case pauses.Last >= veryLongPause:
			c.cause = last + "; it grows with the number of files, on a busy disk, and while the Docker Engine is slow to respond"
			c.fix = "shoal volume inspect " + c.object.Name
		case hasRecovered:
			continue
		default:
			c = unknown(c.key)
		}
		found = append(found, c)
	}
	return found
}

func isCopiedOnSchedule(v *state.View, p *state.PersistentVolume) bool {
	_, isBackedUp := query.VolumeBackups(v, p)
	return isBackedUp || len(operation.Schedules(v, p)) > 0
}

// roomySize returns a size in whole GiB that has room for twice the data.
func roomySize(p *state.PersistentVolume) string {
	bytes := max(p.Location.Size, 2*p.LongPauses.Bytes)
	return fmt.Sprintf("%dG", (bytes+units.GiB-1)/units.GiB)
}

// moveToXFS returns the commands that move a volume to an xfs class, and create one if there is none.
func moveToXFS(v *state.View, volume, size string) string {
	move := func(class string) string {
		return fmt.Sprintf("shoal volume move %s --class %s --size %s", shellword.Quote(volume), shellword.Quote(class), size)
	}
	for _, class := range v.VolumeClasses() {
		if class.Driver == volumespec.XFS && len(class.Constraints) == 0 && class.Path == "" { // every node can use it
			return move(class.Name)
		}
	}
	name := "xfs"
	for i := 2; hasClass(v, name); i++ {
		name = fmt.Sprint("xfs", i)
	}
	return "shoal volume class create --driver xfs " + name + " && " + move(name)
}

func hasClass(v *state.View, name string) bool {
	_, exists := v.VolumeClass(name)
	return exists
}
