package engine

import (
	"cmp"
	"context"
	"io"
	"net/url"
	"path/filepath"
	"time"

	"github.com/docker/docker/api/types/container"
)

// LogInfo describes the log of a container.
type LogInfo struct {
	Summary
	TTY        bool
	CreatedAt  time.Time
	FinishedAt time.Time // zero unless it has stopped
	// Dir is the engine's directory for the container, or "" if it has never been started.
	Dir string
	// Config includes the options of the engine's daemon.json.
	Config container.LogConfig
}

// LogInfo inspects a container.
func (e *Engine) LogInfo(ctx context.Context, id string) (LogInfo, error) {
	got, err := e.client().ContainerInspect(ctx, id)
	if err != nil {
		return LogInfo{}, kind(err)
	}
	c, err := observe(got)
	if err != nil {
		return LogInfo{}, err
	}
	info := LogInfo{Summary: c.Summary, TTY: got.Config.Tty, Dir: containerDir(got)}
	if got.HostConfig != nil {
		info.Config = got.HostConfig.LogConfig
	}
	info.CreatedAt, _ = time.Parse(time.RFC3339Nano, got.Created) // a zero time excludes no range
	if !got.State.Running {
		info.FinishedAt, _ = time.Parse(time.RFC3339Nano, got.State.FinishedAt)
	}
	return info, nil
}

// containerDir derives the directory from the files that the engine reports in it. Only json-file has a LogPath, and
// the HostnamePath is that of another container if the two share a network namespace.
func containerDir(c container.InspectResponse) string {
	path := cmp.Or(c.LogPath, c.HostnamePath)
	if path == "" {
		return ""
	}
	return filepath.Join(filepath.Dir(filepath.Dir(path)), c.ID)
}

// Logs returns both streams of a log with timestamps and details. Of the query it uses since, until and tail.
func (e *Engine) Logs(ctx context.Context, id string, query url.Values) (io.ReadCloser, error) {
	body, err := e.client().ContainerLogs(ctx, id, container.LogsOptions{
		ShowStdout: true, ShowStderr: true, Timestamps: true, Details: true,
		Since: query.Get("since"), Until: query.Get("until"), Tail: query.Get("tail"),
	})
	return body, kind(err)
}
