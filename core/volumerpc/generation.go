package volumerpc

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/api/volumespec"
)

// GenerationRecord is the Volume of the entry that records a Generation in a repository.
const GenerationRecord = "cluster:generation"

// Generation is a cluster from one restore to the next. The hosts of an earlier one may still run, under the same ID,
// but only the newest may change the repository.
type Generation struct {
	Cluster string
	// Number is the time of the restore in milliseconds since 1970, or 0 before the first.
	Number int64
	// Parent is the generation whose backups it continues, up to the one that was taken at ParentUntil.
	// That time is by the parent's clock, so the clocks need not agree.
	Parent      int64
	ParentUntil time.Time
}

// GenerationRequest records the start of a generation.
type GenerationRequest struct {
	Repository Repository
	Generation Generation
}

// Tag is the Origin.Cluster of the generation's backups. Version 1.2.0 knows no generations. It takes the tag for the
// ID of another cluster, and so neither removes nor prefers those backups.
func (g Generation) Tag() string {
	if g.Number == 0 {
		return g.Cluster
	}
	return g.Cluster + "." + strconv.FormatInt(g.Number, 10)
}

// Record returns the entry that stands for the generation. It has only fields that the nodes of 1.2.0 list too.
func (g Generation) Record() volumespec.Backup {
	return volumespec.Backup{Volume: GenerationRecord, Cluster: g.Tag(), DataID: strconv.FormatInt(g.Parent, 10), TakenAt: g.ParentUntil}
}

func splitTag(tag string) (cluster string, number int64) {
	cluster, digits, _ := strings.Cut(tag, ".")
	number, _ = strconv.ParseInt(digits, 10, 64) // 0 without digits
	return cluster, number
}

// History has the generations in a repository, by cluster and number.
type History map[string]map[int64]period

type period struct {
	record     *Generation // nil if it was not written or was removed
	lastBackup time.Time
}

// ReadHistory takes backups as a node lists them.
func ReadHistory(listed []volumespec.Backup) History {
	h := History{}
	for _, b := range listed {
		cluster, number := splitTag(b.Cluster)
		if h[cluster] == nil {
			h[cluster] = map[int64]period{}
		}
		p := h[cluster][number]
		if b.Volume == GenerationRecord {
			parent, _ := strconv.ParseInt(b.DataID, 10, 64)
			p.record = cmp.Or(p.record, &Generation{cluster, number, parent, b.TakenAt})
		} else if b.TakenAt.After(p.lastBackup) {
			p.lastBackup = b.TakenAt
		}
		h[cluster][number] = p
	}
	return h
}

// History is ReadHistory for a catalog.
func (c Catalog) History() History {
	listed := make([]volumespec.Backup, len(c.Entries))
	for i, e := range c.Entries {
		listed[i] = e.Backup
	}
	return ReadHistory(listed)
}

// Newest returns the number of the generation that may change the repository.
func (h History) Newest(cluster string) (newest int64) {
	for number := range h[cluster] {
		newest = max(newest, number)
	}
	return newest
}

// Until returns the history as a generation of a cluster sees it: without the later ones.
func (h History) Until(cluster string, number int64) History {
	earlier := maps.Clone(h)
	earlier[cluster] = maps.Clone(h[cluster])
	maps.DeleteFunc(earlier[cluster], func(n int64, _ period) bool { return n > number })
	return earlier
}

// Next returns a generation that continues all backups which its parent has now.
func (h History) Next(cluster string, number, parent int64) Generation {
	return Generation{Cluster: cluster, Number: number, Parent: parent, ParentUntil: h[cluster][parent].lastBackup}
}

// Backups returns listed backups with their Cluster, Generation and Diverged, and without the records of generations.
func (h History) Backups(listed []volumespec.Backup) (backups []volumespec.Backup) {
	for _, b := range listed {
		if b.Volume != GenerationRecord {
			backups = append(backups, h.resolve(b))
		}
	}
	return backups
}

// Entries is Backups for a catalog.
func (h History) Entries(c Catalog) []Entry {
	entries := slices.DeleteFunc(slices.Clone(c.Entries), func(e Entry) bool { return e.Volume == GenerationRecord })
	for i, e := range entries {
		entries[i].Backup = h.resolve(e.Backup)
	}
	return entries
}

func (h History) resolve(b volumespec.Backup) volumespec.Backup {
	b.Cluster, b.Generation = splitTag(b.Cluster)
	number := h.Newest(b.Cluster)
	isLate := false
	for number > b.Generation {
		g := h.generation(b.Cluster, number)
		number = g.Parent
		isLate = b.TakenAt.After(g.ParentUntil)
	}
	b.Diverged = number != b.Generation || isLate
	return b
}

// generation assumes that one without a valid record continues all backups of the one before it.
func (h History) generation(cluster string, number int64) Generation {
	if record := h[cluster][number].record; record != nil && record.Parent < number {
		return *record
	}
	return h.Next(cluster, number, h.Until(cluster, number-1).Newest(cluster))
}
