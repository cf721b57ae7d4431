package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"

	"github.com/containerd/errdefs"

	"shoal/api"
)

// Backup writes an encrypted backup to w, verifies its checksum and returns its
// size. Discard the output after an error.
func (c *Client) Backup(ctx context.Context, w io.Writer) (int64, error) {
	resp, err := c.do(ctx, http.MethodGet, api.BackupPath, nil, nil)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	sum := sha256.New()
	size, err := io.Copy(io.MultiWriter(w, sum), resp.Body)
	if err != nil {
		return size, fmt.Errorf("receive the backup: %w", err)
	}
	if got, want := hex.EncodeToString(sum.Sum(nil)), resp.Header.Get(api.BackupSumHeader); got != want {
		return size, errdefs.ErrDataLoss.WithMessage(fmt.Sprintf("the backup was corrupted in transit: SHA-256 is %s, expected %s", got, want))
	}
	return size, nil
}

// BackupKey returns the key that encrypts the cluster's backups.
func (c *Client) BackupKey(ctx context.Context) (string, error) {
	return get[string](ctx, c, api.BackupKeyPath)
}

// RestoreOptions are the options of [Client.Restore].
type RestoreOptions struct {
	Key                       string // from [Client.BackupKey]
	ListenAddr, AdvertiseAddr string // optional, when restoring on a new host
}

// Restore restores a backup with this node as the only manager, and returns its ID.
func (c *Client) Restore(ctx context.Context, backup io.Reader, o RestoreOptions) (string, error) {
	query := params{"listenAddr": o.ListenAddr, "advertiseAddr": o.AdvertiseAddr}
	header := map[string]string{api.BackupKeyHeader: o.Key, "Content-Type": "application/octet-stream"}
	resp, err := c.do(ctx, http.MethodPost, api.RestorePath+query.encode(), header, backup)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var id string
	err = decode(resp.Body, api.RestorePath, &id)
	return id, err
}

// Recover makes this node the only manager after quorum loss, and returns its ID.
func (c *Client) Recover(ctx context.Context) (string, error) {
	return post[string](ctx, c, api.RecoverPath, struct{}{})
}
