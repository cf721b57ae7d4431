package client

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"

	"shoal/api/volumespec"
)

// MoveVolume starts a move.
func (c *Client) MoveVolume(ctx context.Context, ref string, m volumespec.Move) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/move", m)
}

// DrainWithData pauses a node and starts to move its volumes. The managers drain the
// node when all moves have succeeded.
func (c *Client) DrainWithData(ctx context.Context, node string) ([]volumespec.Operation, error) {
	return post[[]volumespec.Operation](ctx, c, objectPath("nodes", node)+"/drain", struct{}{})
}

// CreateSnapshot starts a snapshot.
func (c *Client) CreateSnapshot(ctx context.Context, ref string, s volumespec.CreateSnapshot) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/snapshots", s)
}

// ListSnapshots returns the snapshots of a volume, or of all volumes for "", oldest first.
func (c *Client) ListSnapshots(ctx context.Context, ref string) ([]volumespec.Snapshot, error) {
	return get[[]volumespec.Snapshot](ctx, c, prefix+"/volume-snapshots"+params{"volume": ref}.encode())
}

// RemoveSnapshot deletes a snapshot.
func (c *Client) RemoveSnapshot(ctx context.Context, ref, name string) error {
	return c.call(ctx, http.MethodDelete, objectPath("volumes", ref)+"/snapshots/"+url.PathEscape(name), nil, nil, nil)
}

// RestoreVolume starts to restore a snapshot or a backup.
func (c *Client) RestoreVolume(ctx context.Context, ref string, r volumespec.Restore) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/restore", r)
}

// ListVolumeFiles returns a file, or the entries of a directory, of a snapshot or a backup.
func (c *Client) ListVolumeFiles(ctx context.Context, ref string, f volumespec.Files) (volumespec.FileList, error) {
	return post[volumespec.FileList](ctx, c, objectPath("volumes", ref)+"/files", f)
}

// RestoreVolumeFiles starts to write a file or directory back into a volume, whose tasks keep running.
func (c *Client) RestoreVolumeFiles(ctx context.Context, ref string, f volumespec.Files) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/files/restore", f)
}

// DownloadVolumeFiles returns a tar archive with a file or directory and its parents, whose names start at the
// root of the volume. An archive without the end marker is incomplete, which archive/tar does not always report.
func (c *Client) DownloadVolumeFiles(ctx context.Context, ref string, f volumespec.Files) (io.ReadCloser, error) {
	request, err := json.Marshal(f)
	if err != nil {
		return nil, err
	}
	resp, err := c.do(ctx, http.MethodPost, objectPath("volumes", ref)+"/files/download", nil, bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// CloneVolume starts to copy a volume into a new claim.
func (c *Client) CloneVolume(ctx context.Context, ref string, clone volumespec.Clone) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/clone", clone)
}

// BackupVolume starts a backup from a new snapshot.
func (c *Client) BackupVolume(ctx context.Context, ref string, r volumespec.Repository) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/backup", r)
}

// ListVolumeBackups returns the backups in a repository, oldest first.
func (c *Client) ListVolumeBackups(ctx context.Context, l volumespec.ListBackups) ([]volumespec.Backup, error) {
	return post[[]volumespec.Backup](ctx, c, prefix+"/volume-backups", l)
}

// PromoteStandby starts to replace a volume with its standby copy.
func (c *Client) PromoteStandby(ctx context.Context, ref string) (volumespec.Operation, error) {
	return post[volumespec.Operation](ctx, c, objectPath("volumes", ref)+"/promote", struct{}{})
}

// ListVolumeOperations returns the current and recent operations, oldest first.
func (c *Client) ListVolumeOperations(ctx context.Context) ([]volumespec.Operation, error) {
	return get[[]volumespec.Operation](ctx, c, prefix+"/volume-operations")
}

// InspectVolumeOperation returns an operation with its progress.
func (c *Client) InspectVolumeOperation(ctx context.Context, id string) (volumespec.Operation, error) {
	return get[volumespec.Operation](ctx, c, objectPath("volume-operations", id))
}

// CancelVolumeOperation stops an operation and leaves its volumes as they were.
func (c *Client) CancelVolumeOperation(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, objectPath("volume-operations", id), nil, nil, nil)
}

// ListAnonymousData returns what the removal of a container on a node would delete. The container need not be a task.
func (c *Client) ListAnonymousData(ctx context.Context, node, containerID string) ([]volumespec.AnonymousData, error) {
	return get[[]volumespec.AnonymousData](ctx, c, objectPath("nodes", node)+"/containers/"+url.PathEscape(containerID)+"/anonymous-data")
}
