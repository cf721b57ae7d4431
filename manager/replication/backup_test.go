package replication

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Ten days of backups, one each hour: 24 hours and the last of each of 7 days
// stay.
func TestOutdatedBackups(t *testing.T) {
	now := time.Date(2026, 3, 10, 14, 30, 0, 0, time.UTC)
	files := []string{"notes.txt", ".20260310T143000Z.backup-123"}
	for h := range 240 {
		files = append(files, now.Add(-time.Duration(h)*time.Hour).Format(backupName))
	}
	gone := map[string]bool{}
	for _, name := range outdated(files) {
		gone[name] = true
	}
	var kept []string
	for _, name := range files {
		if !gone[name] {
			kept = append(kept, name)
		}
	}
	want := files[:2+keepHours]
	for _, day := range []string{"08", "07", "06", "05", "04"} {
		want = append(want, "202603"+day+"T233000Z.backup")
	}
	if diff := cmp.Diff(want, kept); diff != "" {
		t.Errorf("kept (-want +got):\n%s", diff)
	}
	if old := outdated(kept); len(old) > 0 {
		t.Errorf("then %v goes, too", old)
	}
}
