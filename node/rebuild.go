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
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/controller/ca"
	"shoal/manager/controller/volume/operation"
	"shoal/raftstore"
	"shoal/raftstore/state"
	"shoal/worker/volume"
)

// handleRebuild is handleRestore for a backup in a repository, to which it writes nothing.
func (n *Node) handleRebuild(w http.ResponseWriter, r *http.Request) (used volumespec.Backup, _ error) {
	var in volumespec.Rebuild
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&in)
	if err != nil {
		return used, apierr.Invalid("invalid request body: expected a JSON object with URL, Password and Key")
	}
	key, err := ca.ParseBackupKey(in.Key)
	if err != nil {
		return used, err
	}
	repository, err := repositoryOf(in)
	if err != nil {
		return used, err
	}
	used, backup, err := fetchState(r.Context(), repository, in.Backup, key)
	if err != nil {
		return used, err
	}
	draft := state.NewDraft(backup)
	if err := draft.Add(operation.PlanRebuild(backup)); err != nil {
		return used, err
	}
	_, err = n.restore(context.WithoutCancel(r.Context()), draft.View(), in.ListenAddr, in.AdvertiseAddr)
	if err == nil {
		n.log.Warn("cluster restored from a repository", "cluster", used.Cluster, "backup", used.ID, "made", used.TakenAt)
	}
	return used, err
}

func repositoryOf(in volumespec.Rebuild) (r volumerpc.Repository, err error) {
	r.URL = in.URL
	password := []byte(in.Password)
	if in.PasswordBase64 != "" {
		if password, err = base64.StdEncoding.DecodeString(in.PasswordBase64); err != nil {
			return r, apierr.Invalid("invalid PasswordBase64: expected base64")
		}
	}
	if err := r.SetPassword(password, "the password"); err != nil {
		return r, err
	}
	r.Env, err = volumerpc.ParseEnv(in.Credentials, "the credentials")
	return r, err
}

// fetchState returns the newest state whose ID has the prefix, of the cluster that the key
// belongs to. It never falls back to an older one: that is the user's decision.
func fetchState(ctx context.Context, r volumerpc.Repository, prefix string, key []byte) (none volumespec.Backup, _ *state.View, _ error) {
	catalog, err := volume.ReadCatalog(ctx, r)
	if err != nil {
		return none, nil, err
	}
	var failures []string
	tried := map[string]bool{}
	for _, e := range catalog.Entries {
		if e.Unreadable && prefix == "" {
			return none, nil, apierr.Conflict("backup %s is unreadable, and may be the newest; %s", e.ID, stateChoices(catalog))
		}
	}
	for _, e := range slices.Backward(catalog.Entries) {
		if e.Volume != volumespec.ClusterState || tried[e.Cluster] || !strings.HasPrefix(e.ID, prefix) {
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
	return none, nil, apierr.Precondition("%s; %s", cmp.Or(strings.Join(failures, "; "), "backup not found"), stateChoices(catalog))
}

func stateChoices(catalog volumerpc.Catalog) string {
	const maxChoices = 5
	var choices []string
	for _, e := range slices.Backward(catalog.Entries) {
		if e.Volume == volumespec.ClusterState && len(choices) < maxChoices {
			choices = append(choices, e.ID+" of "+e.TakenAt.UTC().Format(time.RFC3339))
		}
	}
	if len(choices) == 0 {
		return "the repository has no backup of a cluster's state"
	}
	return "the newest choices for --backup are " + strings.Join(choices, ", ")
}
