package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/docker/pin"
)

// InspectService returns a service with its extended spec, and the raw response.
func (c *Client) InspectService(ctx context.Context, ref string, o swarm.ServiceInspectOptions) (api.Service, []byte, error) {
	base, raw, err := c.ServiceInspectWithRaw(ctx, ref, o)
	if err != nil {
		return api.Service{}, nil, err
	}
	var service api.Service
	if err := json.Unmarshal(raw, &service); err != nil {
		return api.Service{}, nil, fmt.Errorf("decode service %s: %w", ref, err)
	}
	service.Service = base // decoding skips the embedded specs, which the extended ones shadow
	return service, raw, nil
}

// ListServices returns services with their extended specs.
func (c *Client) ListServices(ctx context.Context, o swarm.ServiceListOptions) ([]api.Service, error) {
	query := url.Values{}
	if o.Status {
		query.Set("status", "true")
	}
	services, err := list[api.Service](ctx, c, "/services", query, o.Filters)
	for i, s := range services { // decoding skips the embedded specs, which the extended ones shadow
		services[i].Service.Spec = s.Spec.ServiceSpec
		if s.PreviousSpec != nil {
			services[i].Service.PreviousSpec = &s.PreviousSpec.ServiceSpec
		}
	}
	return services, err
}

// ListTasks returns tasks with their extended specs.
func (c *Client) ListTasks(ctx context.Context, o swarm.TaskListOptions) ([]api.Task, error) {
	tasks, err := list[api.Task](ctx, c, "/tasks", url.Values{}, o.Filters)
	for i, t := range tasks {
		tasks[i].Task.Spec = t.Spec.TaskSpec
	}
	return tasks, err
}

// list reads one of Docker's lists. As in Docker's client, its size is not limited.
func list[T any](ctx context.Context, c *Client, path string, query url.Values, filter filters.Args) (items []T, err error) {
	if filter.Len() > 0 {
		text, _ := filters.ToJSON(filter) // maps of strings always encode
		query.Set("filters", text)
	}
	resp, err := c.do(ctx, http.MethodGet, strings.TrimSuffix(path+"?"+query.Encode(), "?"), nil, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&items); err != nil {
		return nil, fmt.Errorf("decode response from %s: %w", path, err)
	}
	return items, nil
}

// CreateService creates a service. It adds :latest to an untagged image, but does
// not resolve the tag to a digest.
func (c *Client) CreateService(ctx context.Context, spec api.ServiceSpec) (swarm.ServiceCreateResponse, error) {
	var created swarm.ServiceCreateResponse
	if err := c.checkMounts(ctx, spec.TaskTemplate.ContainerSpec); err != nil {
		return created, err
	}
	err := c.sendSpec(ctx, "/services/create", spec, &created)
	return created, err
}

// UpdateServiceOptions are the options of [Client.UpdateService].
type UpdateServiceOptions struct {
	// RegistryAuthFrom selects the stored credentials to use if the spec has none:
	// "spec" (the default) or "previous-spec".
	RegistryAuthFrom string
	// Rollback is "previous" to restore the previous spec instead.
	Rollback string
	// Deprecated: SetsFailureAction has no effect. Every failure action in a spec is the user's choice.
	SetsFailureAction bool
}

// UpdateService replaces the spec of a service that is still at the given version.
// Extensions that are nil in spec keep their values.
func (c *Client) UpdateService(ctx context.Context, ref string, version swarm.Version, spec api.ServiceSpec, o UpdateServiceOptions) (swarm.ServiceUpdateResponse, error) {
	query := params{"version": version.String(), "registryAuthFrom": o.RegistryAuthFrom, "rollback": o.Rollback}
	var updated swarm.ServiceUpdateResponse
	err := c.sendSpec(ctx, "/services/"+url.PathEscape(ref)+"/update"+query.encode(), spec, &updated)
	return updated, err
}

// CheckServiceUpdate returns the warnings or the error that UpdateService would, and changes nothing.
// A daemon of version 1.1 or earlier responds with ErrNotFound.
func (c *Client) CheckServiceUpdate(ctx context.Context, ref string, version swarm.Version, spec api.ServiceSpec) (swarm.ServiceUpdateResponse, error) {
	var checked swarm.ServiceUpdateResponse
	err := c.sendSpec(ctx, objectPath("services", ref)+"/check-update"+params{"version": version.String()}.encode(), spec, &checked)
	return checked, err
}

// sendSpec posts a spec with a tagged image and the credentials in a header.
func (c *Client) sendSpec(ctx context.Context, path string, spec api.ServiceSpec, out any) error {
	if given := spec.TaskTemplate.ContainerSpec; given != nil {
		container := *given
		container.Image = pin.WithTag(container.Image)
		spec.TaskTemplate.ContainerSpec = &container
	}
	header := map[string]string{registry.AuthHeader: spec.RegistryAuth}
	spec.RegistryAuth = ""
	return c.call(ctx, http.MethodPost, path, header, spec, out)
}

// checkMounts rejects recursively read-only mounts if the engine would leave them
// writable, as Docker's client does.
func (c *Client) checkMounts(ctx context.Context, container *swarm.ContainerSpec) error {
	if container == nil {
		return nil
	}
	for _, m := range container.Mounts {
		if m.BindOptions != nil && m.BindOptions.ReadOnlyForceRecursive {
			return c.NewVersionError(ctx, "1.44", "bind-recursive=readonly")
		}
	}
	return nil
}

// ServiceRevisions returns the history of a service.
func (c *Client) ServiceRevisions(ctx context.Context, ref string) (api.Revisions, error) {
	return get[api.Revisions](ctx, c, objectPath("services", ref)+"/revisions")
}

// PromoteUpdate moves a canary to its next weight, or with full past all its steps. It lets a blue-green update
// switch, together with the others of its stack.
func (c *Client) PromoteUpdate(ctx context.Context, ref string, full bool) (api.UpdateResponse, error) {
	return post[api.UpdateResponse](ctx, c, objectPath("services", ref)+"/promote"+params{"full": optional(full)}.encode(), struct{}{})
}

// RollbackService restores a revision, or the previous spec if to is 0.
func (c *Client) RollbackService(ctx context.Context, ref string, to uint64) (api.UpdateResponse, error) {
	return post[api.UpdateResponse](ctx, c, objectPath("services", ref)+"/rollback"+params{"to": optional(to)}.encode(), struct{}{})
}

// PauseUpdate pauses the update or rollback of a service.
func (c *Client) PauseUpdate(ctx context.Context, ref string) (api.UpdateResponse, error) {
	return post[api.UpdateResponse](ctx, c, objectPath("services", ref)+"/pause", struct{}{})
}

// ResumeUpdate resumes the paused update or rollback of a service.
func (c *Client) ResumeUpdate(ctx context.Context, ref string) (api.UpdateResponse, error) {
	return post[api.UpdateResponse](ctx, c, objectPath("services", ref)+"/resume", struct{}{})
}

// AbortUpdate stops the update of a service and rolls it back.
func (c *Client) AbortUpdate(ctx context.Context, ref string) (api.UpdateResponse, error) {
	return post[api.UpdateResponse](ctx, c, objectPath("services", ref)+"/abort", struct{}{})
}

// PreviewRebalance returns the tasks that rebalancing would move, for the given
// services or for all.
func (c *Client) PreviewRebalance(ctx context.Context, refs ...string) ([]api.Balance, error) {
	return get[[]api.Balance](ctx, c, prefix+"/rebalance?"+url.Values{"service": refs}.Encode())
}

// RebalanceService starts redistributing the tasks of a service.
func (c *Client) RebalanceService(ctx context.Context, ref string) (api.Balance, error) {
	return post[api.Balance](ctx, c, objectPath("services", ref)+"/rebalance", struct{}{})
}

// RestartService replaces all tasks of a service with a rolling update. A job runs again.
func (c *Client) RestartService(ctx context.Context, ref string) error {
	return RetryStale(func() error {
		s, _, err := c.InspectService(ctx, ref, swarm.ServiceInspectOptions{})
		if err != nil {
			return err
		}
		s.Spec.TaskTemplate.ForceUpdate++
		_, err = c.UpdateService(ctx, s.ID, s.Version, api.ServiceSpec{ServiceSpec: s.Spec.ServiceSpec}, UpdateServiceOptions{})
		return err
	})
}
