package volumerpc

import (
	"slices"
	"testing"
	"time"

	"shoal/api/volumespec"
)

func TestDivergedBackups(t *testing.T) {
	// A step is a backup of a generation or, with a parent, the start of one.
	type step struct {
		id                 string
		number, parent, at int64
	}
	start := func(number, parent int64) step { return step{number: number, parent: parent} }
	backup := func(id string, number, at int64) step { return step{id: id, number: number, at: at} }
	rebuilt := []step{backup("before", 0, 10), start(20, 0), backup("new", 20, 30), backup("returned", 0, 40)}
	for name, c := range map[string]struct {
		steps    []step
		diverged []string
	}{
		"no restore":                  {[]step{backup("a", 0, 1), backup("b", 0, 2)}, nil},
		"a rebuild":                   {rebuilt, []string{"returned"}},
		"a second rebuild":            {slices.Concat(rebuilt, []step{start(50, 20), backup("late", 20, 60)}), []string{"returned", "late"}},
		"a take-over":                 {slices.Concat(rebuilt, []step{start(50, 0)}), []string{"new"}},
		"a repeated rebuild":          {[]step{backup("before", 0, 10), start(20, 0), backup("returned", 0, 25), start(30, 20)}, []string{"returned"}},
		"the old clock was ahead":     {[]step{backup("before", 0, 99), start(20, 0)}, nil},
		"the old clock was behind":    {[]step{backup("before", 0, 1), start(20, 0), backup("returned", 0, 2)}, []string{"returned"}},
		"the record was removed":      {[]step{backup("before", 0, 10), backup("new", 20, 30)}, nil},
		"a record that leads nowhere": {[]step{backup("before", 0, 10), start(20, 20)}, nil},
	} {
		listed := []volumespec.Backup{{ID: "another cluster", Cluster: "other", TakenAt: time.Unix(999, 0)}, {ID: "no cluster"}}
		for _, s := range c.steps {
			g := ReadHistory(listed).Next("shop", s.number, s.parent)
			if s.id == "" {
				listed = append(listed, g.Record())
			} else {
				listed = append(listed, volumespec.Backup{ID: s.id, Cluster: g.Tag(), TakenAt: time.Unix(s.at, 0)})
			}
		}
		var diverged []string
		for _, b := range ReadHistory(listed).Backups(listed) {
			if b.ID == "" || !slices.Contains([]string{"shop", "other", ""}, b.Cluster) {
				t.Errorf("%s: %+v is listed", name, b)
			}
			if b.Diverged {
				diverged = append(diverged, b.ID)
			}
		}
		if !slices.Equal(diverged, c.diverged) {
			t.Errorf("%s: %q have diverged, want %q", name, diverged, c.diverged)
		}
	}
}
