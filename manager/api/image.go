package api

import (
	"context"
	"net/http"
	"time"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/apiversion"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/validate"
)

// pin fixes the image of a spec to its digest for clients from before 1.30,
// which leave that to the managers. Later ones have done it, or were told not to.
func (a *API) pin(r *http.Request, spec *swarm.ServiceSpec, auth string) (warnings []string) {
	c := spec.TaskTemplate.ContainerSpec
	if a.config.Distribution == nil || c == nil || apiversion.AtLeast(r, "1.30") || validate.IsPinned(c.Image) {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), pinTime)
	defer cancel()
	pinned := spec.TaskTemplate
	if err := pin.Image(&pinned, func(image string) (registry.DistributionInspect, error) {
		return a.config.Distribution(ctx, image, auth)
	}); err != nil {
		a.log.Debug("failed to resolve image digest", "image", c.Image, "error", err)
		return []string{pin.Warning(c.Image)}
	}
	spec.TaskTemplate = pinned
	return nil
}

// registryAuth reads and checks the credentials for the image's registry. They
// are kept as they came: a secret that only workers get to see.
func registryAuth(r *http.Request) (string, error) {
	return validate.CheckRegistryAuth(registry.AuthHeader+" header", r.Header.Get(registry.AuthHeader))
}

// pinTime is how long a registry has to tell a digest. 5s: as for clients that
// ask themselves.
const pinTime = 5 * time.Second
