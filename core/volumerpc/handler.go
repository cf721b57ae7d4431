package volumerpc

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"sync"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
)

// maxRequestBytes is enough for MaxStateBytes in base64. Only managers may call.
const maxRequestBytes = MaxStateBytes * 3 / 2

// NewHandler serves an agent under Path. The caller must authorize requests.
// With a nil agent, every call is ErrNotImplemented.
func NewHandler(a Agent) http.Handler {
	var methods map[string]http.HandlerFunc
	if a != nil {
		methods = methodsOf(a)
	}
	if archiver, ok := a.(Archiver); ok {
		maps.Copy(methods, archiverMethods(archiver))
	}
	if files, ok := a.(FileAgent); ok {
		maps.Copy(methods, fileMethods(files))
	}
	if checker, ok := a.(PathChecker); ok {
		methods["missing-paths"] = query(checker.MissingPaths)
	}
	if barrier, ok := a.(Synchronizer); ok {
		methods["advance"] = change(barrier.Advance)
	}
	if disks, ok := a.(DiskAgent); ok {
		methods["call-driver"] = query(disks.CallDriver)
		methods["note-disks"] = change(disks.NoteDisks)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(r.URL.Path, Path)
		if h := methods[name]; h != nil {
			h(w, r)
			return
		}
		httperr.Write(w, apierr.NotImplemented("this node does not support the volume call %q", name))
	})
}

func methodsOf(a Agent) map[string]http.HandlerFunc {
	return map[string]http.HandlerFunc{
		"inventory":      query(a.Inventory),
		"create":         change(a.Create),
		"activate":       query(a.Activate),
		"set-aside":      change(a.SetAside),
		"delete":         change(a.Delete),
		"resize":         change(a.Resize),
		"export":         query(a.Export),
		"copy":           stream(a.Copy),
		"snapshot":       stream(a.Snapshot),
		"backup":         stream(a.Backup),
		"restore-backup": stream(a.RestoreBackup),
		"list-backups": query(func(ctx context.Context, r Repository) (backups, error) {
			list, err := a.ListBackups(ctx, r)
			return backups{list}, err
		}),
	}
}

func change[In any](method func(context.Context, In) error) http.HandlerFunc {
	return query(func(ctx context.Context, in In) (none, error) { return none{}, method(ctx, in) })
}

func query[In, Out any](method func(context.Context, In) (Out, error)) http.HandlerFunc {
	return stream(func(ctx context.Context, in In, _ Report) (Out, error) { return method(ctx, in) })
}

func stream[In, Out any](method func(context.Context, In, Report) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&in); err != nil {
			httperr.Write(w, apierr.Invalid("invalid request body: %v", err))
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		w.Header().Set("Content-Type", "application/x-ndjson")
		report, stop := relay(func(p volumespec.Progress) {
			if json.NewEncoder(w).Encode(line[Out]{Progress: &p}) != nil || http.NewResponseController(w).Flush() != nil {
				cancel()
			}
		})
		out, err := func() (Out, error) {
			defer stop()
			return method(ctx, in, report)
		}()
		last := line[Out]{Result: &out}
		if err != nil {
			last = line[Out]{Error: failureOf(err)}
		}
		_ = json.NewEncoder(w).Encode(last) // fails only if the caller has disconnected
	}
}

// relay passes the newest progress to send, so that a slow reader delays no transfer.
// stop returns when the last report has been sent.
func relay(send Report) (report Report, stop func()) {
	var (
		mu      sync.Mutex
		newest  volumespec.Progress
		stopped bool
		sender  sync.WaitGroup
	)
	changed := make(chan struct{}, 1)
	sender.Go(func() {
		for range changed {
			mu.Lock()
			p := newest
			mu.Unlock()
			send(p)
		}
	})
	report = func(p volumespec.Progress) {
		mu.Lock()
		defer mu.Unlock()
		if newest = p; !stopped && len(changed) == 0 {
			changed <- struct{}{}
		}
	}
	return report, func() {
		mu.Lock()
		stopped = true
		close(changed)
		mu.Unlock()
		sender.Wait()
	}
}
