package command

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/cli/connect/oldcluster"
)

const (
	featuresPath = "/shoal/v1/features"
	// featuresTimeout lets a write that needs no leader, such as a recovery, continue without one.
	featuresTimeout = 5 * time.Second
)

type sendFunc func(*http.Request) (*http.Response, error)

// levelGuard keeps writes from a cluster that is too old, which could ignore a part of them.
type levelGuard struct {
	mu        sync.Mutex
	isChecked bool
	refusal   error
}

// check returns the response that replaces a write, or the error of a daemon that does not respond, or neither.
// A refusal is a response, so that callers do not retry it like an outage.
func (g *levelGuard) check(write *http.Request, send sendFunc) (*http.Response, error) {
	if write.URL.Path == featuresPath { // finalizing is the remedy
		return nil, nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	var err error
	if !g.isChecked {
		err = g.inspect(write, send)
		g.isChecked = err == nil
	}
	if err == nil && g.refusal == nil {
		return nil, nil
	}
	if write.Body != nil {
		write.Body.Close()
	}
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(struct {
		Message string `json:"message"`
	}{g.refusal.Error()})
	return &http.Response{
		StatusCode: http.StatusBadRequest, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(bytes.NewReader(body)), Request: write,
	}, err
}

// inspect asks for the level only if the daemon's version leaves it open, because the leader contacts all managers for it.
// If the level stays unknown, the write gets its own response.
func (g *levelGuard) inspect(write *http.Request, send sendFunc) error {
	var daemon api.Version
	if err := readBeside(write.Context(), write, api.VersionPath, send, &daemon); err != nil {
		return err
	}
	isActiveManager := daemon.State == swarm.LocalNodeStateActive && daemon.Role == swarm.NodeRoleManager
	if !isActiveManager || oldcluster.ProvesLevel(daemon.Version) {
		return nil
	}
	ctx, cancel := context.WithTimeout(write.Context(), featuresTimeout)
	defer cancel()
	var features api.Features
	if err := readBeside(ctx, write, featuresPath, send, &features); err == nil && features.Level > 0 {
		g.refusal = oldcluster.CheckLevel(features.Level)
	}
	return nil
}

// readBeside gets a path with the address and credentials of another request. It leaves out unchanged after an error response.
func readBeside(ctx context.Context, other *http.Request, path string, send sendFunc, out any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, path, http.NoBody)
	if err != nil {
		return err
	}
	r.URL.Scheme = other.URL.Scheme
	r.URL.Host = other.URL.Host
	r.Host = other.Host
	for _, name := range []string{"Authorization", "User-Agent", api.UserHeader} {
		r.Header[name] = other.Header[name]
	}
	resp, err := send(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err == nil && resp.StatusCode == http.StatusOK {
		_ = json.Unmarshal(body, out) // another kind of server refuses the write too
	}
	return err
}
