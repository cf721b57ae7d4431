package client

import (
	"context"
	"net/http"

	"shoal/api/volumespec"
)

// ListRepositories returns the stored backup repositories.
func (c *Client) ListRepositories(ctx context.Context) ([]volumespec.RepositoryStatus, error) {
	return get[[]volumespec.RepositoryStatus](ctx, c, prefix+"/volume-repositories")
}

// CreateRepository opens or initializes a repository, and stores it.
func (c *Client) CreateRepository(ctx context.Context, r volumespec.StoredRepository) error {
	return c.call(ctx, http.MethodPost, prefix+"/volume-repositories", nil, r, nil)
}

// UpdateRepository replaces the settings of a repository.
func (c *Client) UpdateRepository(ctx context.Context, name string, r volumespec.StoredRepository) error {
	return c.call(ctx, http.MethodPost, objectPath("volume-repositories", name), nil, r, nil)
}

// RemoveRepository removes a repository from the cluster. Its backups stay.
func (c *Client) RemoveRepository(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, objectPath("volume-repositories", name), nil, nil, nil)
}

// CheckBackupSetup does what SetUpBackups does outside the cluster, and returns the secrets that it would store.
func (c *Client) CheckBackupSetup(ctx context.Context, s volumespec.BackupSetup) (volumespec.Recovery, error) {
	return post[volumespec.Recovery](ctx, c, prefix+"/backup-setup/check", s)
}

// SetUpBackups initializes a repository, tests it from every node, and stores it with its secrets.
func (c *Client) SetUpBackups(ctx context.Context, s volumespec.BackupSetup) (volumespec.BackupSetupResult, error) {
	return post[volumespec.BackupSetupResult](ctx, c, prefix+"/backup-setup", s)
}

// Recovery returns the secrets that a rebuild from a stored repository needs.
func (c *Client) Recovery(ctx context.Context, repository string) (volumespec.Recovery, error) {
	return get[volumespec.Recovery](ctx, c, objectPath("volume-repositories", repository)+"/recovery")
}

// TakeOverRepository continues the backups to a repository that a restored copy of the cluster uses, and stops those of the copy.
func (c *Client) TakeOverRepository(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodPost, objectPath("volume-repositories", name)+"/take-over", nil, struct{}{}, nil)
}

// BackupCluster starts a backup of the cluster's state and built images to a repository.
func (c *Client) BackupCluster(ctx context.Context, name string) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volume-repositories", name)+"/backup", struct{}{})
}

// VerifyClusterBackup starts to verify the last backup of the cluster in a repository.
func (c *Client) VerifyClusterBackup(ctx context.Context, name string) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volume-repositories", name)+"/verify", struct{}{})
}

// VerifyVolumeBackup starts to restore a backup to a temporary location.
func (c *Client) VerifyVolumeBackup(ctx context.Context, ref string, r volumespec.Verify) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/verify", r)
}

// RestoreLost starts to restore all lost volumes and built images from the stored repositories.
func (c *Client) RestoreLost(ctx context.Context) ([]volumespec.Operation, error) {
	return post[[]volumespec.Operation](ctx, c, prefix+"/volume-backups/restore", struct{}{})
}

// Rebuild is Restore from a repository. It returns the backup that was used.
func (c *Client) Rebuild(ctx context.Context, r volumespec.Rebuild) (volumespec.Backup, error) {
	return post[volumespec.Backup](ctx, c, prefix+"/rebuild", r)
}
