package worker

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
	"shoal/internal/apierr"
	"shoal/worker/engine"
	"shoal/worker/executor"
	"shoal/worker/logstore"
	"shoal/worker/logstore/logfile"
	"shoal/worker/usage"
)

// maxLogRequest holds the selectors of tens of thousands of tasks.
const maxLogRequest = 4 << 20

// openLogStore sets w.logs if the engine is a real one. It must run before the vault is first written.
func (w *Worker) openLogStore() {
	docker, ok := w.engine.(*engine.Engine)
	if !ok {
		return
	}
	_, err := os.Stat(w.vault.path())
	w.logs = logstore.New(logstore.Config{
		Dir: filepath.Join(w.cfg.Dir, "logs"), Engine: logEngine{Engine: docker, clusterID: w.cfg.ClusterID}, Log: w.log,
		Retention: w.cfg.LogRetention, MaxBytes: w.cfg.LogMaxBytes, IsNewNode: errors.Is(err, fs.ErrNotExist),
		Space: func() (free, total int64) {
			for _, disk := range usage.Disks(w.cfg.Dir) {
				return disk.Free, disk.Total
			}
			return 0, 0
		},
	})
}

func (w *Worker) saveLog(ctx context.Context, containerID string) error {
	if w.logs == nil {
		return nil
	}
	return w.logs.Save(ctx, containerID)
}

// SearchLogs serves a tasklog.Search. Only a real engine has logs.
func (w *Worker) SearchLogs(rw http.ResponseWriter, r *http.Request) error {
	if w.logs == nil {
		out := logsearch.NewResponse(rw)
		defer out.Close()
		return out.End(tasklog.End{})
	}
	var search tasklog.Search
	if err := json.NewDecoder(io.LimitReader(r.Body, maxLogRequest)).Decode(&search); err != nil {
		return apierr.Invalid("invalid search: %v", err)
	}
	return w.logs.Search(r.Context(), rw, search)
}

// DeleteLogs serves a tasklog.Deletion.
func (w *Worker) DeleteLogs(_ http.ResponseWriter, r *http.Request) (deleted tasklog.Deleted, err error) {
	var deletion tasklog.Deletion
	if err := json.NewDecoder(io.LimitReader(r.Body, maxLogRequest)).Decode(&deletion); err != nil {
		return deleted, apierr.Invalid("invalid deletion: %v", err)
	}
	if w.logs != nil {
		deleted.Found, err = w.logs.Delete(r.Context(), deletion)
	}
	return deleted, err
}

// logEngine implements logstore.Engine.
type logEngine struct {
	*engine.Engine
	clusterID string
}

func (e logEngine) Sources(ctx context.Context) (sources []tasklog.Source, _ error) {
	all, err := e.List(ctx, executor.ClusterLabel, e.clusterID)
	for _, c := range all {
		if source, _, ok := executor.LogSource(c); ok {
			sources = append(sources, source)
		}
	}
	return sources, err
}

func (e logEngine) Container(ctx context.Context, id string) (logstore.Container, error) {
	info, err := e.LogInfo(ctx, id)
	if err != nil {
		return logstore.Container{}, err
	}
	source, isExempt, ok := executor.LogSource(info.Summary)
	if !ok || info.State == engine.Created {
		return logstore.Container{}, errdefs.ErrNotFound
	}
	return logstore.Container{
		Source: source, IsExempt: isExempt, TTY: info.TTY, CreatedAt: info.CreatedAt, FinishedAt: info.FinishedAt,
		Files: logfile.Config{Dir: info.Dir, Driver: info.Config.Type, Options: info.Config.Config, IsRunning: info.FinishedAt.IsZero()},
	}, nil
}
