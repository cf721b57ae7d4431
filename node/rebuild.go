package node

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/core/backupkey"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager"
	"shoal/manager/controller/volume/operation"
	"shoal/raftstore"
	"shoal/raftstore/state"
	"shoal/worker/volume"
)

// handleRebuild is handleRestore for a backup in a repository. Only startGeneration writes to that.
func (n *Node) handleRebuild(w http.ResponseWriter, r *http.Request) (used volumespec.Backup, _ error) {
	var in volumespec.Rebuild
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&in)
	if err != nil {
		return used, apierr.Invalid("invalid request body: expected a JSON object with URL, Password and Key")
	}
	key, err := backupkey.Parse(in.Key)
	if err != nil {
		return used, err
	}
	repository, err := repositoryOf(in)
	if err != nil {
		return used, err
	}
	catalog, err := volume.ReadCatalog(r.Context(), repository)
	if err != nil {
		return used, err
	}
	history := catalog.History()
	entries := slices.DeleteFunc(history.Entries(catalog), func(e volumerpc.Entry) bool {
		isWanted := e.Volume == volumespec.ClusterState && e.Cluster == cmp.Or(in.Cluster, e.Cluster)
		return !isWanted && !e.Unreadable
	})
	used, backup, err := fetchState(r.Context(), repository, entries, in.Backup, key)
	if err != nil {
		return used, err
	}
	var down []state.Change
	if !in.Trial {
		down, err = n.checkOldCluster(r.Context(), backup)
	}
	if err != nil {
		return used, err
	}
	if in.Backup == "" {
		if err := checkNotContinued(used, entries); err != nil {
			return used, err
		}
	}
	draft := state.NewDraft(backup)
	if err := draft.Add(append(operation.PlanRebuild(backup), down...)); err != nil {
		return used, err
	}
	if err := operation.UseRebuildAccess(draft, accessOf(r.Context(), in, repository, used), id.New(), time.Now()); err != nil {
		return used, err
	}
	before := func(ctx context.Context, now time.Time) error {
		return n.startGeneration(ctx, repository, history, used, now)
	}
	if in.Trial {
		before = nil
		if err := manager.PlanTrial(r.Context(), draft, time.Now().UTC()); err != nil {
			return used, err
		}
	}
	_, err = n.restore(context.WithoutCancel(r.Context()), draft.View(), in.ListenAddr, in.AdvertiseAddr, before)
	if err == nil {
		n.log.Warn("cluster restored from a repository", "cluster", used.Cluster, "backup", used.ID, "made", used.TakenAt)
	}
	return used, err
}

// startGeneration stops the old cluster's backups. A repository that is full or locked does not prevent the rebuild,
// because the leader repeats the attempt, and writes no backup before it has succeeded.
func (n *Node) startGeneration(ctx context.Context, r volumerpc.Repository, h volumerpc.History, used volumespec.Backup, now time.Time) error {
	parent := h.Newest(used.Cluster)
	if now.UnixMilli() <= parent {
		return apierr.Precondition("the cluster was last restored at %s, but the time on this host is %s; correct its clock",
			time.UnixMilli(parent).UTC().Format(time.RFC3339), now.Format(time.RFC3339))
	}
	if used.Diverged { // the user has chosen this state, which needs the volumes of its own generation
		parent = used.Generation
	}
	err := volume.StartGeneration(ctx, volumerpc.GenerationRequest{Repository: r, Generation: h.Next(used.Cluster, now.UnixMilli(), parent)})
	if err != nil {
		n.log.Warn("failed to record the rebuild in the repository", "error", err)
	}
	return nil
}

// checkNotContinued refuses a state whose cluster has continued after a rebuild that has no backup of its own.
// That rebuild may have been abandoned long ago.
func checkNotContinued(used volumespec.Backup, states []volumerpc.Entry) error {
	for _, e := range slices.Backward(states) {
		if e.Diverged && e.Cluster == used.Cluster && e.Generation == used.Generation {
			return apierr.Conflict("the old cluster has continued its backups after an earlier rebuild, which has none; "+
				"choose its newest state with --backup %s (%s), or the one before that rebuild with --backup %s (%s)",
				e.ID, e.TakenAt.UTC().Format(time.RFC3339), used.ID, used.TakenAt.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

func accessOf(ctx context.Context, in volumespec.Rebuild, given volumerpc.Repository, used volumespec.Backup) operation.RebuildAccess {
	password, _ := passwordOf(in) // repositoryOf has checked it
	opens := func(stored volumerpc.Repository) bool {
		if stored.Password == given.Password && slices.Equal(stored.Env, given.Env) {
			return true
		}
		_, err := volume.ReadCatalog(ctx, stored)
		return err == nil
	}
	return operation.RebuildAccess{URL: in.URL, Password: password, Credentials: in.Credentials, Series: used.ScheduleID, Opens: opens}
}

func passwordOf(in volumespec.Rebuild) ([]byte, error) {
	if in.PasswordBase64 == "" {
		return []byte(in.Password), nil
	}
	return base64.StdEncoding.DecodeString(in.PasswordBase64)
}

func repositoryOf(in volumespec.Rebuild) (r volumerpc.Repository, err error) {
	r.URL = in.URL
	r.IsReadOnly = in.Trial
	password, err := passwordOf(in)
	if err != nil {
		return r, apierr.Invalid("invalid PasswordBase64: expected base64")
	}
	if err := r.SetPassword(password, "the password"); err != nil {
		return r, err
	}
	r.Env, err = volumerpc.ParseEnv(in.Credentials, "the credentials")
	return r, err
}

// fetchState returns the newest state whose ID has the prefix, of the cluster that the key
// belongs to. It never falls back to an older one: that is the user's decision.
func fetchState(ctx context.Context, r volumerpc.Repository, entries []volumerpc.Entry, prefix string, key []byte) (none volumespec.Backup, _ *state.View, _ error) {
	var failures []string
	tried := map[string]bool{}
	for _, e := range entries {
		if e.Unreadable && prefix == "" {
			return none, nil, apierr.Conflict("backup %s is unreadable, and may be the newest; %s", e.ID, stateChoices(entries))
		}
	}
	for _, e := range slices.Backward(entries) {
		isDiverged := prefix == "" && e.Diverged
		if e.Unreadable || isDiverged || tried[e.Cluster] || !strings.HasPrefix(e.ID, prefix) {
			continue
		}
		tried[e.Cluster] = true
		var v *state.View
		data, err := volume.ReadState(ctx, volumerpc.ArchiveRequest{Repository: r, BackupID: e.ID})
		if err == nil {
			_, v, err = raftstore.OpenBackup(bytes.NewReader(data), key)
		}
		if err == nil {
			return e.Backup, v, nil
		}
		failures = append(failures, fmt.Sprintf("backup %s: %v", e.ID, err))
	}
	return none, nil, apierr.Precondition("%s; %s", cmp.Or(strings.Join(failures, "; "), "backup not found"), stateChoices(entries))
}

func stateChoices(entries []volumerpc.Entry) string {
	const maxChoices = 5
	var choices []string
	for _, e := range slices.Backward(entries) {
		if !e.Unreadable && len(choices) < maxChoices {
			choice := e.ID + " of " + e.TakenAt.UTC().Format(time.RFC3339)
			if e.Diverged {
				choice += " (of another generation)"
			}
			choices = append(choices, choice)
		}
	}
	if len(choices) == 0 {
		return "the repository has no backup of the cluster's state"
	}
	return "the newest choices for --backup are " + strings.Join(choices, ", ")
}
