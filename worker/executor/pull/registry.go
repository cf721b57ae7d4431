package pull

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/registry"

	"shoal/internal/backoff"
	"shoal/internal/docker/enginerr"
)

const (
	// RestMin and RestMax bound how long a registry that is busy is left alone
	// by this node. 2s: most limits are counted in seconds or minutes.
	RestMin = 2 * time.Second
	// RestMax is the upper bound.
	RestMax = time.Minute
	// Patience is how long an image is asked for again and again. Then the task
	// ends, and the managers decide: on another node there may be an answer.
	Patience = 2 * time.Minute
)

var errNoAnswer = errors.New("did not answer")

// rest is how long a registry is left alone after it has said that it is busy.
type rest struct {
	until time.Time
	wait  backoff.Backoff
	err   error // what is said of it until then: always the same, so that it is reported once
}

// resting returns an error while a registry is left alone. The task tries again.
func (p *Puller) resting(host string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.rests[host]; r != nil && time.Now().Before(r.until) {
		return r.err
	}
	return nil
}

// answer takes in what a registry said to a pull. That it is busy is no end:
// the error says so, and the pull is tried again for as long as Patience lasts.
func (p *Puller) answer(key flightKey, host string, err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	switch {
	case err == nil:
		delete(p.rests, host)
		delete(p.failing, key)
		return nil
	case unreachable(err):
		p.deaf[host] = now.Add(DeafTime)
		return err
	case !busy(err):
		return err
	}
	r := p.rests[host]
	if r == nil {
		r = &rest{
			wait: backoff.Backoff{Min: RestMin, Max: RestMax},
			err:  errdefs.ErrUnavailable.WithMessage(fmt.Sprintf("registry %s is overloaded or rate limiting; retrying: %v", host, err)),
		}
		p.rests[host] = r
	}
	if !now.Before(r.until) { // else others that were under way have heard the same
		r.until = now.Add(r.wait.Next())
	}
	since, ok := p.failing[key]
	if !ok {
		p.failing[key], since = now, now
	}
	if now.Sub(since) > Patience {
		delete(p.failing, key)
		return fmt.Errorf("registry %s has been overloaded or rate limiting for %s: %w", host, Patience, err)
	}
	return r.err
}

// unreachable tells a registry that could not be asked from one that said no.
// The engine passes on only the text of such errors.
func unreachable(err error) bool {
	if errors.Is(err, context.Canceled) || errdefs.IsUnavailable(err) {
		return false // nobody waits any more, or the engine itself is not there
	}
	return errors.Is(err, errNoAnswer) || enginerr.RegistryUnreachable.Matches(err.Error())
}

// busy tells a registry that cannot answer now from one that has: it limits
// what this address or account may ask, or is overloaded.
func busy(err error) bool {
	if errors.Is(err, context.Canceled) || errdefs.IsUnavailable(err) {
		return false
	}
	return enginerr.RegistryBusy.Matches(err.Error())
}

// explain says what to do about a registry that refuses who asks. A task ends
// with it: nothing that a node does changes the answer.
func explain(err error, r Request, host string) error {
	if !enginerr.RegistryDenied.Matches(err.Error()) {
		return err
	}
	login := "docker login"
	if host != "docker.io" {
		login += " " + host
	}
	what := "registry " + host + " rejected the service's credentials"
	if !hasCredentials(r.Auth) {
		what = "the service has no credentials for registry " + host
	}
	return fmt.Errorf("%w; %s: %s, then shoal service update --with-registry-auth %s; or for the whole cluster, which takes precedence: shoal registry login -u USER %s",
		err, what, login, r.Service, host)
}

// hasCredentials reports whether an X-Registry-Auth value names anybody:
// clients send an empty one for a registry that they have no login for.
func hasCredentials(auth string) bool {
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(auth, "="))
	var c registry.AuthConfig
	if err != nil || json.Unmarshal(raw, &c) != nil {
		return auth != ""
	}
	return c.Username != "" || c.Auth != "" || c.IdentityToken != "" || c.RegistryToken != ""
}
