// Package resolver finds out what the tag of an image means for the nodes of a cluster, for deploys and for image
// updates. It asks with HEAD, which registries do not count as a pull, and downloads each manifest once.
package resolver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
	"shoal/internal/docker/enginerr"
	"shoal/internal/docker/pin"
)

// CertsDir is where Docker keeps the authorities of registries.
const CertsDir = "/etc/docker/certs.d"

// Engine is the Docker Engine of this host.
type Engine interface {
	// RegistryConfig returns its mirrors and insecure registries.
	RegistryConfig(ctx context.Context) (registry.ServiceConfig, error)
	// InspectImage has it ask a registry, with its proxy. It always downloads the manifest.
	InspectImage(ctx context.Context, image, auth string) (registry.DistributionInspect, error)
	// CheckPinnable rejects the name of an image that was built here. lookUp fails unless a registry has a reference.
	CheckPinnable(ctx context.Context, image string, lookUp func(ref string) error) error
}

// Config configures a Resolver. All fields are required.
type Config struct {
	Engine   Engine
	CertsDir string
}

// Resolver asks registries about images.
type Resolver struct {
	cfg Config

	mu        sync.Mutex
	manifests map[string]manifest  // by NAME@DIGEST
	notBefore map[string]time.Time // by registry, from Retry-After
}

// New returns a Resolver.
func New(cfg Config) *Resolver {
	return &Resolver{cfg: cfg, manifests: map[string]manifest{}, notBefore: map[string]time.Time{}}
}

// Query is a question about an image.
type Query struct {
	Image string
	Auth  string // an X-Registry-Auth value, or empty
	// Running are the digests to compare with that of the tag, for the Platforms.
	Running   []string
	Platforms []swarm.Platform
	// IsPeriodic makes it wait for the end of a Retry-After. A user's deploy always tries, as it may have a new login.
	IsPeriodic bool
}

// Resolve looks an image up. It sets neither Databases nor Unsupported.
func (r *Resolver) Resolve(ctx context.Context, q Query) (found imagespec.Resolution) {
	if until := r.pausedUntil(imagespec.RegistryOf(q.Image)); q.IsPeriodic && time.Now().Before(until) {
		found.Failure = rateLimit(q, until)
		return found
	}
	found, err := r.askRegistry(ctx, q)
	if needsEngine(found, err) {
		inspected, errEngine := r.inspect(ctx, q)
		if errEngine == nil {
			return imagespec.Resolution{DistributionInspect: inspected}
		}
		if statusOf(err) == 0 { // only the engine can have had a response
			err = errEngine
		}
	}
	if err != nil {
		found.Failure = failureOf(q, err)
	}
	return found
}

// needsEngine reports whether the engine may get further. A response can come from a proxy or a firewall,
// so it is final only if it is a rate limit or follows a digest.
func needsEngine(found imagespec.Resolution, err error) bool {
	status := statusOf(err)
	isFinal := status == http.StatusTooManyRequests || status != 0 && found.Descriptor.Digest != ""
	return err != nil && !isFinal
}

func (r *Resolver) inspect(ctx context.Context, q Query) (registry.DistributionInspect, error) {
	ctx, cancel := context.WithTimeout(ctx, pin.Timeout)
	defer cancel()
	return r.cfg.Engine.InspectImage(ctx, q.Image, q.Auth)
}

// askRegistry asks the first endpoint that has the image. Like the engine, it tries the mirrors first.
func (r *Resolver) askRegistry(ctx context.Context, q Query) (found imagespec.Resolution, _ error) {
	named, err := reference.ParseNormalizedNamed(q.Image)
	if err != nil {
		return found, err
	}
	config, err := r.engineConfig(ctx)
	if err != nil { // a mirror must not be bypassed
		return found, err
	}
	for _, e := range endpointsOf(config, reference.Domain(named)) {
		speaksTLS := e.followsTLS && statusOf(err) != 0
		if speaksTLS || found.Descriptor.Digest != "" {
			break
		}
		repo := openRepository(e, named, q.Auth, r.cfg.CertsDir)
		found, err = r.compare(ctx, repo, q)
		repo.close()
	}
	r.notePause(imagespec.RegistryOf(q.Image), err)
	return found, err
}

func (r *Resolver) engineConfig(ctx context.Context) (registry.ServiceConfig, error) {
	ctx, cancel := context.WithTimeout(ctx, pin.Timeout)
	defer cancel()
	return r.cfg.Engine.RegistryConfig(ctx)
}

// compare asks for the digest of the tag, and reads manifests only if something else runs.
func (r *Resolver) compare(ctx context.Context, repo *repository, q Query) (found imagespec.Resolution, err error) {
	found.Descriptor.Digest, err = repo.head(ctx, repo.reference())
	if err != nil {
		return found, err
	}
	others := slices.DeleteFunc(slices.Clone(q.Running), found.IsCurrent)
	if len(q.Running) > 0 && len(others) == 0 {
		return found, nil
	}
	newest, err := r.manifest(ctx, repo, found.Descriptor.Digest)
	if err != nil {
		return found, err
	}
	found.Platforms = newest.platforms()
	for _, running := range others {
		isSame, err := r.isEquivalent(ctx, repo, digest.Digest(running), newest, q.Platforms)
		if err != nil && !isWithdrawn(err) {
			return found, err
		}
		if isSame {
			found.Equivalent = append(found.Equivalent, running)
		}
	}
	return found, nil
}

// isWithdrawn reports whether a registry has deleted a digest, or blocks it, as some do with vulnerable images.
func isWithdrawn(err error) bool {
	status := statusOf(err)
	isTemporary := status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
	return status >= http.StatusBadRequest && status < http.StatusInternalServerError && !isTemporary
}

// isEquivalent is false for a digest that the registry has withdrawn, because a new node could not pull it.
func (r *Resolver) isEquivalent(ctx context.Context, repo *repository, running digest.Digest, newest manifest, platforms []swarm.Platform) (bool, error) {
	if running.Validate() != nil || len(newest.imagesFor(platforms)) == 0 {
		return false, nil
	}
	old, err := r.manifest(ctx, repo, running)
	if err != nil || !slices.Equal(old.imagesFor(platforms), newest.imagesFor(platforms)) {
		return false, err
	}
	_, err = repo.head(ctx, running.String())
	return err == nil, err
}

func (r *Resolver) pausedUntil(host string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.notBefore[host]
}

func (r *Resolver) notePause(host string, err error) {
	response, hasResponded := errors.AsType[*responseError](err)
	if !hasResponded || response.retryAt.IsZero() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notBefore[host] = response.retryAt
}

// failureOf words an error, which is a response or else the engine's. Viewers see the failures of periodic checks,
// so those omit the engine's text.
func failureOf(q Query, err error) *imagespec.Failure {
	host := imagespec.RegistryOf(q.Image)
	response, hasResponded := errors.AsType[*responseError](err)
	status := statusOf(err)
	isDenied := status == http.StatusUnauthorized || status == http.StatusForbidden || !hasResponded && pin.IsDenied(err)
	switch {
	case status == http.StatusTooManyRequests:
		return rateLimit(q, response.retryAt)
	case !hasResponded && enginerr.RateLimited.Matches(err.Error()):
		return rateLimit(q, time.Time{})
	case isDenied && q.Auth != "":
		return &imagespec.Failure{Kind: imagespec.RefusedLogin, Message: "registry " + host + " denies access to its login"}
	case isDenied:
		return &imagespec.Failure{Kind: imagespec.Denied, Message: "registry " + host + " denies access"}
	case status == http.StatusNotFound, !hasResponded && enginerr.NoImage.Matches(err.Error()):
		return &imagespec.Failure{Kind: imagespec.NoImage, Message: "registry " + host + " does not have this tag"}
	case hasResponded:
		return &imagespec.Failure{Message: fmt.Sprintf("registry %s %v", host, response)}
	}
	message := "the manager and its engine get no digest from registry " + host
	if !q.IsPeriodic {
		message += ": " + err.Error()
	}
	return &imagespec.Failure{Message: message}
}

func rateLimit(q Query, until time.Time) *imagespec.Failure {
	message := "the rate limit of registry " + imagespec.RegistryOf(q.Image) + " is reached"
	if !until.IsZero() {
		message += " until " + until.UTC().Format(time.RFC3339)
	}
	return &imagespec.Failure{Kind: imagespec.RateLimited, Message: message}
}
