//go:build docker

package volume

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"golang.org/x/time/rate"

	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const stalled = "restic made no progress"

// TestStalledBackups takes nine minutes, because it waits for the real limit and the retry.
func TestStalledBackups(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 1, 1)
	dir := t.TempDir()
	harness.Shoal(t, s.Host(1), "secret", "create", "password", writeTo(t, dir, "password", "for-tests\n"))
	harness.Shoal(t, s.Host(1), "secret", "create", "keys", writeTo(t, dir, "keys", "AWS_ACCESS_KEY_ID=test-id\nAWS_SECRET_ACCESS_KEY=test-key\n"))
	s.Parallel(t, harness.Scenarios{"Upload": stalledUploads, "Download": stalledDownload, "Slow": slowUpload})
}

// faultyRepository creates a repository whose requests for data go through fault, once that is set.
func faultyRepository(t *testing.T, s *harness.Site, name string) (fault *atomic.Pointer[func(*http.Request)]) {
	fault = &atomic.Pointer[func(*http.Request)]{}
	s3 := gofakes3.New(s3mem.New()).Server()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := fault.Load(); f != nil && strings.Contains(r.URL.Path, "/data/") {
			(*f)(r)
		}
		s3.ServeHTTP(w, r)
	}))
	harness.Must(t, server.Listener.Close())
	var err error
	server.Listener, err = new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(s.GatewayAddr(), "0"))
	harness.Must(t, err)
	server.Start()
	t.Cleanup(func() { _ = server.Config.Close() })
	harness.Shoal(t, s.Host(1), "volume", "repository", "create", name, "--repo", "s3:"+server.URL+"/bucket",
		"--password-secret", "password", "--credentials-secret", "keys", "--state-schedule", "none")
	return fault
}

// neverRespond accepts a request, and waits for the client to give up.
func neverRespond(r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
	panic(http.ErrAbortHandler)
}

// unscheduled is a mount option against the automatic backups, which would meet the faults of the other scenarios.
const unscheduled = "volume-label=" + volumespec.LabelBackup + "=false"

// mountVolume starts a service with the volume of the same name.
func mountVolume(t *testing.T, s *harness.Site, name string, options ...string) {
	s.CreateService(t, name, "--mount "+strings.Join(append(options, "source="+name, "target=/data"), ","))
	s.Converged(t, s.Host(1), name, 1)
}

// stalledUploads takes both of the node's slots for scheduled backups, which the retries need.
func stalledUploads(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	fault := faultyRepository(t, s, "upload")
	fault.Store(new(neverRespond))
	for _, name := range []string{"first", "second"} {
		harness.Shoal(t, h, "volume", "create", "--backup-to", "upload", "--backup-schedule", "@daily", "--backup-keep", "3", name)
		mountVolume(t, s, name)
	}
	harness.Must(t, lab.WaitFor(t.Context(), 10*time.Minute, "both failures", func() (string, bool) {
		out, err := h.Shoal(t.Context(), "volume", "ls")
		return fmt.Sprint(out, err), strings.Count(out, stalled) == 2
	}))
	harness.AwaitOutput(t, h, "status", "its scheduled backup failed", stalled)
	fault.Store(nil)
	for _, name := range []string{"first", "second"} {
		harness.Must(t, lab.WaitFor(t.Context(), 10*time.Minute, "the retry of "+name, func() (string, bool) {
			out, err := h.Shoal(t.Context(), "volume", "backups", "--repo", "upload")
			return fmt.Sprint(out, err), strings.Contains(out, name)
		}))
	}
}

// stalledDownload must not be taken for damage.
func stalledDownload(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	fault := faultyRepository(t, s, "download")
	mountVolume(t, s, "intact", unscheduled)
	harness.Shoal(t, h, "volume", "backup", "--repo", "download", "intact")
	fault.Store(new(neverRespond))
	out, code := harness.ExitCode(t, h, "volume", "verify", "--repo", "download", "intact")
	if code == 0 || !strings.Contains(out, stalled) || strings.Contains(out, "damaged") {
		t.Errorf("exit code %d: %s", code, out)
	}
}

// throttledBody is a request body that shares a limit on bytes per second.
type throttledBody struct {
	io.ReadCloser
	limit *rate.Limiter
}

func (b throttledBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), b.limit.Burst())])
	<-time.After(b.limit.ReserveN(time.Now(), n).Delay())
	return n, err
}

// slowUpload takes over five minutes, although restic has read the volume within seconds.
func slowUpload(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	limit := rate.NewLimiter(96<<10, 32<<10)
	faultyRepository(t, s, "slow").Store(new(func(r *http.Request) { r.Body = throttledBody{r.Body, limit} }))
	mountVolume(t, s, "large", unscheduled)
	data := harness.EngineDocker(t, h, "volume", "inspect", "-f", "{{.Mountpoint}}", "large")
	harness.OnHost(t, h, "head -c 30M /dev/urandom >%s/ballast", data)
	harness.Shoal(t, h, "volume", "backup", "--repo", "slow", "large")
}
