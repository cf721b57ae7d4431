package progress

import (
	"fmt"
	"strings"
	"testing"

	"shoal/api/volumespec"
)

func TestJudgeResize(t *testing.T) {
	small := volumespec.Disk{Capacity: 10}
	large := volumespec.Disk{Capacity: 20}
	for name, c := range map[string]struct {
		disk *volumespec.DiskStatus
		want string
	}{
		"no disk":      {nil, "true [] <nil>"},
		"it has grown": {&volumespec.DiskStatus{Disk: large}, "true [] <nil>"},
		"it grows":     {&volumespec.DiskStatus{Disk: small, Resizing: true}, "false [] <nil>"},
		"it must be detached first": {
			&volumespec.DiskStatus{Disk: small, ResizeError: "attached"}, "true [volume db has not grown: attached] <nil>",
		},
		"the driver refuses": {
			&volumespec.DiskStatus{Disk: small, Resizing: true, ResizeError: "quota"},
			"false [] volume db has not grown: quota\nThe request is repeated at least once a minute until it succeeds; to withdraw it, run 'shoal volume resize db 10'",
		},
		"only the disk has grown": {
			&volumespec.DiskStatus{Disk: large, Resizing: true, ResizeError: "busy"},
			"false [] volume db has not grown: busy\nThe request is repeated at least once a minute until it succeeds",
		},
	} {
		outcome, warnings := judgeResize([]volumespec.Volume{{Ref: "db", Location: volumespec.Location{Size: 20}, Disk: c.disk}}, withdrawByCommand)
		if got := strings.TrimSpace(fmt.Sprintln(outcome.Done, warnings, outcome.Err)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
