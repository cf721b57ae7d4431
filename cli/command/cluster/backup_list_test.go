package cluster

import (
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/volumespec"
)

func TestBackupListSaysWhatABackupLacks(t *testing.T) {
	now := time.Now()
	sound := volumespec.Backup{ID: "b1", TakenAt: now, Bytes: 1}
	shrunk := api.Problem{Kind: notify.BackupFailed, Object: api.ProblemObject{ID: "v1"}, Summary: "it is far smaller"}
	for _, tt := range []struct {
		status   *volumespec.BackupStatus
		problems []api.Problem
		want     string
	}{
		{want: "not scheduled"},
		{status: &volumespec.BackupStatus{}, want: "first backup pending"},
		{status: &volumespec.BackupStatus{DueAt: now}, want: "first backup pending: waits for its tasks to start, and 2 minutes more"},
		{status: &volumespec.BackupStatus{DueAt: now, Last: volumespec.Backup{ID: "b1", TakenAt: now}}, want: "the last backup is empty"},
		{status: &volumespec.BackupStatus{DueAt: now, Last: sound}, problems: []api.Problem{shrunk}, want: "it is far smaller"},
		{status: &volumespec.BackupStatus{DueAt: now, Last: sound}},
	} {
		volume := volumespec.Volume{ID: "v1", Name: "data", Ref: "data", Claimed: true, Services: []string{"db"}, Backups: tt.status}
		facts := backupFacts{volumes: []volumespec.Volume{volume}, problems: tt.problems}
		got := backupRows(facts.volumeBackups(), now)[0].Message
		if !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("message %q, want %q", got, tt.want)
		}
	}
}
