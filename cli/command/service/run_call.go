package service

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/command"
)

// ExtendedSpec is a service's spec with what Docker's types leave out.
type ExtendedSpec struct {
	swarm.ServiceSpec
	Run       *runspec.Spec `json:",omitempty"`
	Rebalance *string       `json:",omitempty"`
	// DependsOn: nil leaves them as they are.
	DependsOn *[]stackspec.Dependency `json:",omitempty"`
}

// createRun creates a service that has more than Docker's client can send.
func createRun(ctx context.Context, s *command.Shell, spec ExtendedSpec, auth string) (created swarm.ServiceCreateResponse, err error) {
	err = sendSpec(ctx, s, "/services/create", spec, auth, &created)
	return created, err
}

// updateRun is createRun for an update.
func updateRun(ctx context.Context, s *command.Shell, service swarm.Service, spec ExtendedSpec, o swarm.ServiceUpdateOptions) (updated swarm.ServiceUpdateResponse, err error) {
	query := url.Values{"version": {service.Version.String()}}
	if o.RegistryAuthFrom != "" {
		query.Set("registryAuthFrom", o.RegistryAuthFrom)
	}
	path := "/services/" + url.PathEscape(service.ID) + "/update?" + query.Encode()
	err = sendSpec(ctx, s, path, spec, o.EncodedRegistryAuth, &updated)
	return updated, err
}

// sendSpec sees to what Docker's client does before it posts: the image has a tag.
func sendSpec(ctx context.Context, s *command.Shell, path string, spec ExtendedSpec, auth string, into any) error {
	c := *spec.TaskTemplate.ContainerSpec
	if named, err := reference.ParseNormalizedNamed(c.Image); err == nil {
		c.Image = reference.FamiliarString(reference.TagNameOnly(named))
	}
	spec.TaskTemplate.ContainerSpec = &c
	body, err := json.Marshal(spec)
	if err != nil {
		return err
	}
	header := http.Header{}
	if auth != "" {
		header.Set(registry.AuthHeader, auth)
	}
	return s.CallWith(ctx, http.MethodPost, path, header, bytes.NewReader(body), into)
}
