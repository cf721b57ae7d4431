package api

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/pin"
)

// pinTime is how long a registry has to tell a digest. 5s: as for clients that
// ask themselves.
const pinTime = 5 * time.Second

// pin fixes the image of a spec to its digest for clients from before 1.30,
// which leave that to the managers. Later ones have done it, or were told not to.
func (a *API) pin(r *http.Request, spec *swarm.ServiceSpec, auth string) (warnings []string) {
	c := spec.TaskTemplate.ContainerSpec
	if a.config.Distribution == nil || c == nil || AtLeast(r, "1.30") || isPinned(c.Image) {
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

func isPinned(image string) bool {
	ref, err := reference.ParseNormalizedNamed(image)
	_, canonical := ref.(reference.Canonical)
	return err != nil || canonical
}

// registryAuth reads and checks the credentials for the image's registry. They
// are kept as they came: a secret that only workers get to see.
func registryAuth(r *http.Request) (string, error) {
	return checkRegistryAuth(registry.AuthHeader+" header", r.Header.Get(registry.AuthHeader))
}

// checkRegistryAuth returns credentials that can be read, or an error that
// names the field and not what is in it.
func checkRegistryAuth(field, auth string) (string, error) {
	if auth == "" {
		return "", nil
	}
	raw, err := base64.URLEncoding.DecodeString(auth)
	if err != nil {
		raw, err = base64.RawURLEncoding.DecodeString(strings.TrimRight(auth, "="))
	}
	var config registry.AuthConfig
	if err != nil || json.Unmarshal(raw, &config) != nil {
		return "", invalid("invalid %s: expected base64url-encoded JSON credentials", field)
	}
	return auth, nil
}

// sameImage reports whether an image that a service has is what name means, but
// for a digest.
func sameImage(name, has string) bool {
	a, errA := reference.ParseNormalizedNamed(name)
	b, errB := reference.ParseNormalizedNamed(has)
	if errA != nil || errB != nil {
		return name == has
	}
	bare := reference.TrimNamed(b)
	if tagged, ok := b.(reference.Tagged); ok {
		if bare, errB = reference.WithTag(bare, tagged.Tag()); errB != nil {
			return false
		}
	}
	return reference.TagNameOnly(a).String() == reference.TagNameOnly(bare).String()
}
