package operation

import (
	"errors"
	"slices"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func TestCompareProbes(t *testing.T) {
	found := func(hostname, id string) nodeProbe { return nodeProbe{hostname: hostname, ID: id} }
	for want, probes := range map[string][]nodeProbe{
		"a and b do not have the same repository": {found("a", "1"), found("b", "2")},
		"a and c do not have the same repository": {found("a", ""), {isSkipped: true}, found("c", "1")},
		"--password-file":                         {{WrongPassword: true}},
		"access denied":                           {found("a", "1"), {err: errors.New("access denied")}},
		"no node is ready":                        {{isSkipped: true}},
	} {
		_, _, err := compareProbes(probes, "/mnt/backups")
		wantError(t, err, want)
	}
	nodes, exists, err := compareProbes([]nodeProbe{{hostname: "a", isSkipped: true}, found("b", "1"), found("c", "1")}, "/mnt/backups")
	if err != nil || !exists || !slices.Equal(nodes.Passed, []string{"b", "c"}) || !slices.Equal(nodes.Skipped, []string{"a"}) {
		t.Errorf("got %v, %v, %v", nodes, exists, err)
	}
}

func TestSetUpRepeatsBackupsOnlyInANewRepository(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(15 * time.Minute)
		for _, startOver := range []bool{false, true} {
			pl := &Planner{v: w.View(), now: time.Now()}
			if _, err := pl.SetUp(volumespec.BackupSetup{URL: offsite().URL, Init: startOver}); err != nil {
				w.t.Fatal(err)
			}
			isDue := func(s query.BackupSubject) bool { return !s.Record.DueAt.After(pl.now) }
			subjects := query.BackupSubjects(pl.v)
			if len(subjects) != 2 || isDue(subjects[0]) != startOver || isDue(subjects[1]) != startOver {
				w.t.Errorf("with Init %v, the backups are %+v", startOver, subjects)
			}
		}
	})
}

func TestStoredLocalDirectoryKeepsWorking(t *testing.T) {
	withRepository(t, func(w *world) {
		r := offsite()
		r.Name = "near"
		r.URL = "/local/backups"
		w.Put(&state.BackupRepository{Spec: r})
		elapse(time.Minute)
		check := func(s volumespec.BackupSetup) error {
			_, _, err := w.controller().CheckSetup(w.t.Context(), &Planner{v: w.View()}, s)
			return err
		}
		err := errors.Join(check(volumespec.BackupSetup{URL: r.URL}), check(volumespec.BackupSetup{URL: r.URL, Init: true, AllowLocal: true}))
		if err != nil {
			w.t.Error(err)
		}
		wantError(w.t, check(volumespec.BackupSetup{URL: r.URL, Init: true}), "add --allow-local")
	})
}

func TestSetUp(t *testing.T) {
	withRepository(t, func(w *world) {
		pl := &Planner{v: w.View(), seed: "seed", now: time.Now()}
		setUp := func(url, keys string) (volumespec.Repository, volumespec.Recovery) {
			w.t.Helper()
			result, err := pl.SetUp(volumespec.BackupSetup{URL: url, Credentials: keys})
			if err != nil {
				w.t.Fatal(err)
			}
			recovery, err := RecoveryOf(pl.v, result.Repository.Name)
			if err != nil {
				w.t.Fatal(err)
			}
			return result.Repository, recovery
		}
		remove := func() {
			if err := pl.apply([]state.Change{state.Delete(state.KindBackupRepository, "offsite")}); err != nil {
				w.t.Fatal(err)
			}
		}
		const url, keys, newKeys = "s3:storage.invalid/new", "AWS_ACCESS_KEY_ID=1", "AWS_ACCESS_KEY_ID=2"
		_, err := pl.SetUp(volumespec.BackupSetup{URL: url, Credentials: keys})
		wantError(w.t, err, "repository rm offsite")
		if r, _ := setUp(offsite().URL+"/", ""); r != offsite().Repository {
			w.t.Errorf("the existing repository became %+v", r)
		}

		remove()
		_, err = pl.SetUp(volumespec.BackupSetup{URL: url})
		wantError(w.t, err, "keys of the bucket are required")
		created, first := setUp(url, keys)
		rotated, second := setUp(url, newKeys)
		if rotated != created || second.Credentials != newKeys || string(second.Password) != string(first.Password) {
			w.t.Errorf("%+v became %+v with the keys %q", created, rotated, second.Credentials)
		}

		remove() // its secrets stay, and services may use them
		again, _ := setUp(url, keys)
		if again.PasswordSecret != created.PasswordSecret || string(pl.v.SecretByName(created.CredentialsSecret).Spec.Data) != newKeys {
			w.t.Errorf("%+v has another password, or has changed a secret that was not its own", again)
		}
	})
}
