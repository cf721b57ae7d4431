package engine

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/container"
)

// LogInfo describes the log of a container.
type LogInfo struct {
	Summary
	TTY        bool
	CreatedAt  time.Time
	FinishedAt time.Time // zero unless it has stopped
	// IsRotated means that a json-file log has as many files as it may have, so that earlier ones may be gone.
	IsRotated bool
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
	info := LogInfo{Summary: c.Summary, TTY: got.Config.Tty, IsRotated: isRotated(got)}
	info.CreatedAt, _ = time.Parse(time.RFC3339Nano, got.Created) // a zero time excludes no range
	if !got.State.Running {
		info.FinishedAt, _ = time.Parse(time.RFC3339Nano, got.State.FinishedAt)
	}
	return info, nil
}

func isRotated(c container.InspectResponse) bool {
	if c.HostConfig == nil || c.LogPath == "" {
		return false
	}
	files, _ := strconv.Atoi(c.HostConfig.LogConfig.Config["max-file"])
	oldest := fmt.Sprintf("%s.%d", c.LogPath, files-1)
	_, plain := os.Stat(oldest)
	_, compressed := os.Stat(oldest + ".gz")
	return plain == nil || compressed == nil
}

// Logs returns both streams of a log with timestamps and details. Of the query it uses since, until and tail.
func (e *Engine) Logs(ctx context.Context, id string, query url.Values) (io.ReadCloser, error) {
	body, err := e.client().ContainerLogs(ctx, id, container.LogsOptions{
		ShowStdout: true, ShowStderr: true, Timestamps: true, Details: true,
		Since: query.Get("since"), Until: query.Get("until"), Tail: query.Get("tail"),
	})
	return body, kind(err)
}
