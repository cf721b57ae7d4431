package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/cli/command"
)

func TestRepositoryURL(t *testing.T) {
	for text, want := range map[string]string{
		"s3://s3.example.com/backups/":    "s3:s3.example.com/backups",
		"s3:s3.example.com/backups/a//b":  "s3:s3.example.com/backups/a/b",
		"s3:minio/backups":                "s3:minio/backups",
		"s3://minio:9000/backups":         "s3:minio:9000/backups",
		"https://minio/backups":           "s3:minio/backups",
		"s3:http://10.0.0.1:9000/backups": "s3:http://10.0.0.1:9000/backups",
		"http://[fd00::1]:9000/backups":   "s3:http://[fd00::1]:9000/backups",
		"/mnt/backups/":                   "/mnt/backups",
	} {
		if got, err := repositoryURL(text); got != want {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"s3://backups/prod":                 "s3://s3.REGION.amazonaws.com/backups/prod",
		"s3://s3.example.com/":              "both an endpoint and a bucket",
		"s3://id:hunter2@s3.example.com/b":  "must not contain the keys",
		"s3://id:hunter2/x@s3.example.com/": "invalid URL",
		"./backups":                         "invalid URL",
		"sftp://host/backups":               "invalid URL",
		"":                                  "invalid URL",
	} {
		if _, err := repositoryURL(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestBucketKeysFromAFile(t *testing.T) {
	const keys = "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=key\n"
	for _, c := range []struct{ url, file, want string }{
		{"s3:host/b", "\ufeffexport AWS_ACCESS_KEY_ID='id'\r\nOTHER=x\r\nAWS_SECRET_ACCESS_KEY=key", keys},
		{"s3:host/b", keys + "AWS_REGION=garage", keys + "AWS_DEFAULT_REGION=garage\n"},
		{"s3:s3.eu-west-1.amazonaws.com/b", keys + "AWS_DEFAULT_REGION=us-east-1", keys + "AWS_DEFAULT_REGION=eu-west-1\n"},
		{"s3:host/b", "AWS_ACCESS_KEY_ID=id", ""},
		{"s3:host/b", "", ""},
	} {
		got, err := readBucketKeys(t.Context(), &command.Shell{In: strings.NewReader(c.file)}, c.url, "-")
		if isRefused := err != nil; got != c.want || isRefused != (c.want == "") {
			t.Errorf("%q: got %q, %v, want %q", c.file, got, err, c.want)
		}
	}
}

func TestDueBackups(t *testing.T) {
	now := time.Now()
	done := volumespec.BackupStatus{Last: volumespec.Backup{ID: "1"}, DueAt: now.Add(time.Hour)}
	dueAgain := volumespec.BackupStatus{Last: done.Last, DueAt: now.Add(-time.Second)}
	r := volumespec.RepositoryStatus{Name: "offsite", Cluster: volumespec.DefaultStateSchedule(), Backups: dueAgain}
	volume := func(ref string, status volumespec.BackupStatus) volumespec.Volume {
		return volumespec.Volume{Ref: ref, Phase: volumespec.Ready, BackupTo: r.Name, Backups: &status}
	}
	due := dueBackupsOf(r, []volumespec.Volume{
		volume("done", done),
		volume("new", volumespec.BackupStatus{}),
		{Ref: "cache"},
		volume("failed", volumespec.BackupStatus{Error: "full"}),
		volume("retried", volumespec.BackupStatus{Error: "full"}),
	}, []volumespec.Operation{{Type: "backup", Volumes: []string{"retried"}}}, now)
	if want := []string{volumespec.ClusterState, "new", "retried"}; !slices.Equal(due.pending, want) || len(due.failures) != 1 {
		t.Errorf("pending are %q, want %q; the failures are %v", due.pending, want, due.failures)
	}
}

func TestSetupDoesNotWaitForTheNewVolumeOfARemovedService(t *testing.T) {
	now := time.Now()
	r := volumespec.RepositoryStatus{Name: "offsite"}
	volume := func(ref string, age time.Duration, services ...string) volumespec.Volume {
		return volumespec.Volume{
			Ref: ref, Phase: volumespec.Ready, Services: services,
			BackupTo: r.Name, Backups: &volumespec.BackupStatus{}, BackupPostponedUntil: now.Add(volumespec.MaxFirstStart - age),
		}
	}
	due := dueBackupsOf(r, []volumespec.Volume{volume("used", time.Minute, "db"), volume("old", time.Hour), volume("new", time.Minute)}, nil, now)
	if !slices.Equal(due.pending, []string{"used", "old"}) || !slices.Equal(due.postponed, []string{"new"}) {
		t.Errorf("pending are %q, and postponed %q", due.pending, due.postponed)
	}
}
