package images

import (
	"maps"
	"slices"
	"testing"
	"time"

	"shoal/worker/engine"
)

func TestCacheBelowAUsersBuildIsForeign(t *testing.T) {
	during, later := time.Unix(5, 0), time.Unix(20, 0)
	records := []engine.CacheRecord{
		{ID: "base", CreatedAt: during},
		{ID: "shared", CreatedAt: during, Parents: []string{"base"}},
		{ID: "own", CreatedAt: during, Parents: []string{"shared"}},
		{ID: "user", CreatedAt: later, Parents: []string{"shared"}},
	}
	got := slices.Sorted(maps.Keys(foreignRecords([]span{{Start: time.Unix(0, 0), End: time.Unix(10, 0)}}, records)))
	if want := []string{"base", "shared", "user"}; !slices.Equal(got, want) {
		t.Errorf("foreign records %q, want %q", got, want)
	}
}
