package operation

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// The names of what a setup creates. The chart postgres-ha has them as defaults.
const (
	setupRepository  = "offsite"
	setupPassword    = "offsite-password"
	setupCredentials = "offsite-keys"
)

// RecoveryOf returns the secrets of a stored repository.
func RecoveryOf(v *state.View, name string) (volumespec.Recovery, error) {
	r, err := findRepository(v, name)
	if err == nil {
		_, err = credentials(v, r.Spec.Repository)
	}
	if err != nil {
		return volumespec.Recovery{}, err
	}
	return volumespec.Recovery{
		Cluster: v.Cluster().ID, URL: r.Spec.URL,
		Password:    v.SecretByName(r.Spec.PasswordSecret).Spec.Data,
		Credentials: string(query.Deref(v.SecretByName(r.Spec.CredentialsSecret)).Spec.Data),
	}, nil
}

// CheckSetup checks the argument of SetUp, initializes a missing repository, and has every node write to it and read it.
func (c *Controller) CheckSetup(ctx context.Context, pl *Planner, s volumespec.BackupSetup) (none volumespec.Recovery, nodes volumespec.TestedNodes, _ error) {
	before := pl.v
	result, err := pl.SetUp(s)
	if err != nil {
		return none, nodes, err
	}
	repository, err := credentials(pl.v, result.Repository)
	if err != nil {
		return none, nodes, err
	}
	probes := c.probeNodes(ctx, repository)
	if err := checkNotLocal(probes, s.URL); err != nil && mustNotBeLocal(before, s.URL, s.Init, s.AllowLocal) {
		return none, nodes, err
	}
	nodes, exists, err := compareProbes(probes, s.URL)
	if err == nil && !exists {
		isExpected := storedAt(before, s.URL) != nil || hadBackups(before, s.URL)
		if err := c.open(ctx, repository, s.Init, isExpected); err != nil {
			return none, nodes, err
		}
		nodes, _, err = compareProbes(c.probeNodes(ctx, repository), s.URL) // the node that has opened it is among them
	}
	if err != nil {
		return none, nodes, err
	}
	recovery, err := RecoveryOf(pl.v, result.Repository.Name)
	return recovery, nodes, err
}

// SetUp plans to store a repository together with its secrets. Afterwards, the planner's view has them.
func (pl *Planner) SetUp(s volumespec.BackupSetup) (result volumespec.BackupSetupResult, err error) {
	spec := volumespec.StoredRepository{Name: setupRepository, URL: s.URL, Cluster: volumespec.DefaultStateSchedule()}
	old := storedAt(pl.v, s.URL)
	if old != nil {
		spec = old.Spec
	} else if others := slices.Collect(pl.v.BackupRepositories()); len(others) > 0 {
		return result, apierr.Conflict(`the cluster already backs up to %s; to replace that repository, first run "shoal volume repository rm %s", which keeps its backups`,
			others[0].Spec.URL, others[0].Spec.Name)
	}
	if old == nil && len(s.Password) == 0 {
		s.Password = generatedPassword(pl.v)
	}
	if old == nil && s.Credentials == "" && !path.IsAbs(s.URL) {
		return result, apierr.Invalid("the keys of the bucket are required: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use --credentials-file")
	}
	if spec.PasswordSecret, err = pl.putSecret(spec.PasswordSecret, setupPassword, s.Password, &result); err != nil {
		return result, err
	}
	if spec.CredentialsSecret, err = pl.putSecret(spec.CredentialsSecret, setupCredentials, []byte(s.Credentials), &result); err != nil {
		return result, err
	}
	if err := checkStored(pl.v, spec); err != nil {
		return result, err
	}
	result.Repository = spec.Repository
	next := query.Deref(old)
	next.Spec = spec
	next.Backups = pl.resumed(next.Backups, s.Init)
	return result, pl.apply(append(pl.resumeVolumes(spec.Name, s.Init), state.Put(&next)))
}

// generatedPassword is the same for every setup of a cluster, so one that was interrupted can open the repository that
// it has initialized. The nodes that get it cannot derive the backup key.
func generatedPassword(v *state.View) []byte {
	mac := hmac.New(sha256.New, v.Cluster().BackupKey)
	mac.Write([]byte("password of a backup repository"))
	return hex.AppendEncode(nil, mac.Sum(nil))
}

// putSecret plans to give a repository's secret new data, and returns its name. It changes no secret that the
// repository does not have yet, or that another one has too, but chooses a free name.
func (pl *Planner) putSecret(current, preferred string, data []byte, result *volumespec.BackupSetupResult) (string, error) {
	if len(data) == 0 {
		return current, nil
	}
	if s := pl.v.SecretByName(current); s != nil && bytes.Equal(s.Spec.Data, data) {
		return current, nil
	}
	if current != "" && repositoriesUsing(pl.v, current) == 1 {
		changes, set, err := control.PlanValueSet(query.SecretValue, pl.v, current, pl.newID(), data)
		if err != nil {
			return "", err
		}
		result.Updated = append(result.Updated, set.Rolled...)
		return current, pl.apply(changes)
	}
	name := preferred
	for number := 2; pl.v.SecretByName(name) != nil; number++ {
		if s := pl.v.SecretByName(name).Spec; bytes.Equal(s.Data, data) && s.Labels[stackspec.Label] == "" {
			return name, nil
		}
		name = fmt.Sprintf("%s-%d", preferred, number)
	}
	spec := swarm.SecretSpec{Name: name, Labels: map[string]string{}, Data: data}
	if err := validate.CheckValue(query.SecretValue, spec); err != nil {
		return "", err
	}
	changes, err := control.PlanValueCreate(query.SecretValue, pl.v, &query.Value{ID: pl.newID(), Number: 1, Spec: spec})
	if err != nil {
		return "", err
	}
	return name, pl.apply(changes)
}

func repositoriesUsing(v *state.View, secret string) (count int) {
	for r := range v.BackupRepositories() {
		if r.Spec.PasswordSecret == secret || r.Spec.CredentialsSecret == secret {
			count++
		}
	}
	return count
}

// apply adds changes to the plan and to the planner's view.
func (pl *Planner) apply(changes []state.Change) error {
	draft := state.NewDraft(pl.v)
	if err := draft.Add(changes); err != nil {
		return err
	}
	pl.v = draft.View()
	pl.changes = append(pl.changes, changes...)
	return nil
}

// resumeVolumes applies resumed to the volumes that are backed up to a repository.
func (pl *Planner) resumeVolumes(repository string, startOver bool) (changes []state.Change) {
	for _, s := range query.BackupSubjects(pl.v) {
		if record := pl.resumed(s.Record, startOver); s.Volume != nil && s.Policy.To == repository && record != s.Record {
			next := *s.Volume
			next.Backups = record
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// resumed has a failed backup repeated at once, because new keys may be its remedy. A repository that is started over
// needs every backup again.
func (pl *Planner) resumed(r state.BackupRecord, startOver bool) state.BackupRecord {
	r.Error = ""
	r.FailedAt = time.Time{}
	if startOver && r.DueAt.After(pl.now) {
		r.DueAt = pl.now.UTC().Round(0)
	}
	return r
}
