package volumerpc

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"shoal/api/volumespec"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
)

// Client is the Agent of another node. Cancelling a call cancels the work on that node.
type Client struct {
	transport http.RoundTripper
	addr      string
}

// NewClient returns a client for the node whose cluster port is at addr.
func NewClient(rt http.RoundTripper, addr string) *Client { return &Client{rt, addr} }

func call[T any](ctx context.Context, c *Client, method string, request any, report Report) (T, error) {
	return callWithData[T](ctx, c, method, request, report, io.Discard)
}

func callWithData[T any](ctx context.Context, c *Client, method string, request any, report Report, data io.Writer) (result T, err error) {
	body, err := noderpc.Open(ctx, c.transport.RoundTrip, noderpc.Post(c.addr, Path+method, request))
	switch {
	case noderpc.IsUnreachable(err):
		return result, c.unreachable(err)
	case noderpc.IsUnsupported(err): // never ErrNotFound, which would mean that data is missing
		return result, apierr.NotImplemented("node at %s does not support volumes; upgrade shoal there", c.addr)
	case err != nil:
		return result, err
	}
	defer body.Close()
	for decoder := json.NewDecoder(body); ; {
		var l line[T]
		switch err := decoder.Decode(&l); {
		case err != nil:
			return result, c.unreachable(err)
		case l.Error != nil:
			return result, l.Error
		case l.Result != nil:
			return *l.Result, nil
		case l.Progress != nil && report != nil:
			report(*l.Progress)
		case l.Data != nil:
			if _, err := data.Write(l.Data); err != nil {
				return result, err
			}
		}
	}
}

func (c *Client) unreachable(err error) error {
	return fmt.Errorf("%w: %w", apierr.Unavailable("node at %s is unreachable", c.addr), err)
}

func (c *Client) change(ctx context.Context, method string, request any) error {
	_, err := call[none](ctx, c, method, request, nil)
	return err
}

// Inventory implements Agent.
func (c *Client) Inventory(ctx context.Context, r InventoryRequest) (Inventory, error) {
	return call[Inventory](ctx, c, "inventory", r, nil)
}

// Create implements Agent.
func (c *Client) Create(ctx context.Context, l volumespec.Location) error {
	return c.change(ctx, "create", l)
}

// Activate implements Agent.
func (c *Client) Activate(ctx context.Context, l volumespec.Location) (string, error) {
	return call[string](ctx, c, "activate", l, nil)
}

// SetAside implements Agent.
func (c *Client) SetAside(ctx context.Context, l volumespec.Location) error {
	return c.change(ctx, "set-aside", l)
}

// Delete implements Agent.
func (c *Client) Delete(ctx context.Context, l volumespec.Location) error {
	return c.change(ctx, "delete", l)
}

// Resize implements Agent.
func (c *Client) Resize(ctx context.Context, l volumespec.Location) error {
	return c.change(ctx, "resize", l)
}

// Export implements Agent.
func (c *Client) Export(ctx context.Context, r ExportRequest) (string, error) {
	return call[string](ctx, c, "export", r, nil)
}

// Copy implements Agent.
func (c *Client) Copy(ctx context.Context, r CopyRequest, report Report) (Result, error) {
	return call[Result](ctx, c, "copy", r, report)
}

// Snapshot implements Agent.
func (c *Client) Snapshot(ctx context.Context, r SnapshotRequest, report Report) (Result, error) {
	return call[Result](ctx, c, "snapshot", r, report)
}

// Backup implements Agent.
func (c *Client) Backup(ctx context.Context, r BackupRequest, report Report) (Result, error) {
	return call[Result](ctx, c, "backup", r, report)
}

// RestoreBackup implements Agent.
func (c *Client) RestoreBackup(ctx context.Context, r RestoreRequest, report Report) (Result, error) {
	return call[Result](ctx, c, "restore-backup", r, report)
}

// ListBackups implements Agent.
func (c *Client) ListBackups(ctx context.Context, r Repository) ([]volumespec.Backup, error) {
	list, err := call[backups](ctx, c, "list-backups", r, nil)
	return list.Backups, err
}
