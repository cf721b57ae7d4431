package operation

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const maxURL = 1024

// credentials checks a repository and reads its secrets. No error quotes their data.
func credentials(v *state.View, r volumespec.Repository) (out volumerpc.Repository, err error) {
	bucket, s3 := strings.CutPrefix(r.URL, "s3:")
	switch {
	case s3 && strings.Contains(bucket, "@"):
		return out, apierr.Invalid("invalid repository URL: it must not contain credentials; put them in the secret that CredentialsSecret names")
	case len(r.URL) > maxURL || strings.ContainsFunc(r.URL, unicode.IsControl) || !path.IsAbs(r.URL) && (!s3 || !strings.Contains(bucket, "/")):
		return out, apierr.Invalid("invalid repository URL: use an absolute directory or s3:ENDPOINT/BUCKET[/PREFIX]")
	case r.PasswordSecret == "":
		return out, apierr.Invalid("PasswordSecret is required: create a secret with the repository's password, and keep a copy outside the cluster")
	}
	out.URL = r.URL
	out.IsReadOnly = v.IsTrialRebuild()
	password := v.SecretByName(r.PasswordSecret)
	if password == nil {
		return out, apierr.NotFound("secret", r.PasswordSecret)
	}
	if err := out.SetPassword(password.Spec.Data, "secret "+r.PasswordSecret); err != nil || r.CredentialsSecret == "" {
		return out, err
	}
	text, err := secretText(v, r.CredentialsSecret)
	if err != nil {
		return out, err
	}
	out.Env, err = volumerpc.ParseEnv(text, "secret "+r.CredentialsSecret)
	return out, err
}

func secretText(v *state.View, name string) (string, error) {
	s := v.SecretByName(name)
	if s == nil {
		return "", apierr.NotFound("secret", name)
	}
	text := strings.TrimSpace(string(s.Spec.Data))
	if text == "" {
		return "", apierr.Invalid("secret %s is empty", name)
	}
	return text, nil
}

// ListBackups reads a repository from the named node, or from any node that has restic.
func (c *Controller) ListBackups(ctx context.Context, pl *Planner, l volumespec.ListBackups) ([]volumespec.Backup, error) {
	backups, _, err := c.listBackups(ctx, pl, l, "")
	return backups, err
}

// listBackups also returns the node that read the repository. A directory may exist on only
// one node, so the others are tried if the preferred one does not have it.
func (c *Controller) listBackups(ctx context.Context, pl *Planner, l volumespec.ListBackups, prefer string) (backups []volumespec.Backup, nodeID string, err error) {
	stored, err := resolve(pl.v, l.Repository)
	if err != nil {
		return nil, "", err
	}
	repository, err := credentials(pl.v, stored)
	if err != nil {
		return nil, "", err
	}
	var failure error
	n, err := pl.choose(l.Node, need{prefer: prefer}, func(n *state.Node) (err error) {
		if err := pl.checkAgent(n, volumerpc.Restic); err != nil {
			return err
		}
		backups, failure = c.config.Agent(n.ID).ListBackups(ctx, repository)
		if errdefs.IsNotFound(failure) && path.IsAbs(repository.URL) && l.Node == "" {
			return failure
		}
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	if failure != nil {
		return nil, "", fmt.Errorf("node %s cannot read the repository: %w", query.HostnameOf(pl.v, n.ID), failure)
	}
	backups = ownHistory(pl.v, repository.URL, volumerpc.ReadHistory(backups)).Backups(backups)
	slices.SortStableFunc(backups, func(a, b volumespec.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
	annotate(pl.v, backups)
	return backups, n.ID, nil
}

// Found is a backup, and a node that can read it.
type Found struct {
	volumespec.Backup
	NodeID string
	set    *backupsWith
}

// FindBackup reads the repository of a restore, if it has one, and selects the backup.
func (c *Controller) FindBackup(ctx context.Context, pl *Planner, ref string, r volumespec.Restore) (Found, error) {
	if err := checkRestore(r); err != nil || r.Repository == nil {
		return Found{}, err
	}
	p, node, err := pl.restoreVolume(ref, r, Found{})
	if err != nil {
		return Found{}, err
	}
	backups, nodeID, err := c.listBackups(ctx, pl, volumespec.ListBackups{Repository: *r.Repository, Node: node}, pl.restoreNode(p))
	if err != nil {
		return Found{}, err
	}
	from := r.From
	if from == "" && r.Backup == "" {
		from = query.BackupName(pl.v, p)
	}
	if from == "" {
		r.Backup = ownID(pl.v, backups, p, r.Backup)
	}
	backup, err := chooseBackup(pl.v, backups, from, r.Backup)
	return found(backup, backups, nodeID), err
}
