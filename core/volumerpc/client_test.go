package volumerpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
)

type stub struct {
	Agent
	copy func(context.Context, Report) (Result, error)
}

func (s stub) Copy(ctx context.Context, _ CopyRequest, report Report) (Result, error) {
	return s.copy(ctx, report)
}

func (stub) Activate(_ context.Context, l volumespec.Location) (string, error) {
	return l.Identity, nil
}

func (stub) Delete(_ context.Context, l volumespec.Location) error {
	if kind := kinds()[l.ID]; kind != nil {
		return fmt.Errorf("delete: %w", kind)
	}
	return nil
}

func (stub) ListBackups(context.Context, Repository) ([]volumespec.Backup, error) { return nil, nil }

func serve(t *testing.T, h http.Handler) (*Client, *httptest.Server) {
	s := httptest.NewUnstartedServer(h)
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(s.Close)
	return NewClient(s.Client().Transport, s.Listener.Addr().String()), s
}

func TestResultsAndErrorKinds(t *testing.T) {
	c, _ := serve(t, NewHandler(stub{}))
	for name, kind := range kinds() {
		if err := c.Delete(t.Context(), volumespec.Location{ID: name}); !errors.Is(err, kind) || err.Error() != "delete: "+kind.Error() {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if err := c.Delete(t.Context(), volumespec.Location{}); err != nil {
		t.Error(err)
	}
	for _, want := range []string{"", "1-2"} {
		if got, err := c.Activate(t.Context(), volumespec.Location{Identity: want}); got != want || err != nil {
			t.Errorf("identity %q, %v; want %q", got, err, want)
		}
	}
	if list, err := c.ListBackups(t.Context(), Repository{}); len(list) != 0 || err != nil {
		t.Errorf("backups %v, %v", list, err)
	}
}

func TestNodeWithoutAgentDoesNotReportMissingData(t *testing.T) {
	for _, h := range []http.Handler{http.NotFoundHandler(), NewHandler(nil)} {
		c, _ := serve(t, h)
		if err := c.SetAside(t.Context(), volumespec.Location{}); !errdefs.IsNotImplemented(err) {
			t.Errorf("got %v, want ErrNotImplemented", err)
		}
	}
}

func TestBrokenConnectionCancelsTheWork(t *testing.T) {
	cancelled := make(chan struct{})
	c, s := serve(t, NewHandler(stub{copy: func(ctx context.Context, report Report) (Result, error) {
		report(volumespec.Progress{Bytes: 1, Total: 2})
		<-ctx.Done()
		close(cancelled)
		return Result{}, ctx.Err()
	}}))
	var got volumespec.Progress
	_, err := c.Copy(t.Context(), CopyRequest{}, func(p volumespec.Progress) {
		got = p
		s.CloseClientConnections()
	})
	if !errdefs.IsUnavailable(err) || got.Total != 2 {
		t.Errorf("got %v after progress %v", err, got)
	}
	<-cancelled
}
