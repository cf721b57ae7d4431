package engineproxy

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/registry"

	"shoal/core/noderpc"
	"shoal/internal/docker/enginerr"
	"shoal/internal/docker/pin"
	"shoal/internal/net/httperr"
)

// InspectDistribution serves the lookup with which clients pin a service's image
// to a digest.
func (e *Proxy) InspectDistribution(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, "/distribution/"), "/json")
	if err := e.checkPinnable(r.Context(), name, r.Header.Get(registry.AuthHeader)); err != nil {
		httperr.Write(w, err)
		return
	}
	e.Original(w, r)
}

// ResolveImage is the same lookup for clients that leave pinning to the manager.
func (e *Proxy) ResolveImage(ctx context.Context, name, auth string) (registry.DistributionInspect, error) {
	if err := e.checkPinnable(ctx, name, auth); err != nil {
		return registry.DistributionInspect{}, err
	}
	return e.InspectImage(ctx, name, auth)
}

func (e *Proxy) checkPinnable(ctx context.Context, name, auth string) error {
	return e.CheckPinnable(ctx, name, func(ref string) error {
		_, err := e.InspectImage(ctx, ref, auth)
		return err
	})
}

// CheckPinnable rejects the name of an image that was built or loaded by hand: pinned to Docker Hub's
// digest, the service would run an unrelated image on every node. lookUp fails unless a registry has a reference.
func (e *Proxy) CheckPinnable(ctx context.Context, name string, lookUp func(ref string) error) error {
	results := map[string]error{}
	lookUpOnce := func(ref string) error {
		if _, isKnown := results[ref]; !isKnown {
			results[ref] = lookUp(ref)
		}
		return results[ref]
	}
	if err := e.checkNotLocal(ctx, name, lookUpOnce); err != nil || e.CheckElsewhere == nil {
		return err
	}
	return e.CheckElsewhere(ctx, name, lookUpOnce)
}

func (e *Proxy) checkNotLocal(ctx context.Context, name string, lookUp func(ref string) error) error {
	var found image.InspectResponse
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil || e.Get(ctx, "/images/"+name+"/json", &found) != nil {
		return nil // no local image has this name
	}
	local, verify := pin.Origin(named, found.ID, found.RepoDigests)
	if verify != "" {
		local = lookUp(verify) != nil
	}
	if local {
		return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("image %s on this node is not known to come from Docker Hub; push it, or run 'docker pull %[1]s' to replace it", name))
	}
	return nil
}

// RegistryConfig returns the mirrors and the insecure registries of the engine.
func (e *Proxy) RegistryConfig(ctx context.Context) (registry.ServiceConfig, error) {
	var info struct{ RegistryConfig *registry.ServiceConfig }
	if err := e.Get(ctx, "/info", &info); err != nil {
		return registry.ServiceConfig{}, err
	}
	if info.RegistryConfig == nil {
		return registry.ServiceConfig{}, errdefs.ErrNotImplemented.WithMessage("the Docker Engine does not report its registry settings")
	}
	return *info.RegistryConfig, nil
}

// RegistryLogin has the engine check credentials. It returns errdefs.ErrUnauthenticated if the registry rejects them.
func (e *Proxy) RegistryLogin(ctx context.Context, credentials registry.AuthConfig) error {
	response, err := noderpc.Open(ctx, func(r *http.Request) (*http.Response, error) {
		r.URL.Scheme = "http"
		return e.transport.RoundTrip(r)
	}, noderpc.Post("docker", "/auth", credentials))
	if err == nil {
		return response.Close()
	}
	// For basic authentication, the engine reports the registry's status only in the text of a 400 or 500.
	if enginerr.RegistryDenied.Matches(err.Error()) || enginerr.LoginRequired.Matches(strings.ToLower(err.Error())) {
		return errdefs.ErrUnauthenticated
	}
	return err
}
