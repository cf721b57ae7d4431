package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	docker "github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/internal/backoff"
)

const pollInterval = 200 * time.Millisecond

// Migration moves services between two clusters.
type Migration struct {
	Swarm *docker.Client // the engine of a Swarm manager on this host
	Shoal *client.Client
	Out   io.Writer // progress
	// Timeout limits each wait for tasks to stop or start.
	Timeout time.Duration
	// Converge waits until a service has converged on shoal, or has failed.
	Converge func(ctx context.Context, service string) error
	// RegistryAuth returns the credentials for an image. Optional.
	RegistryAuth func(image string) (string, error)
}

func (m *Migration) read(ctx context.Context) (from, to *Cluster, err error) {
	if from, err = readCluster(ctx, m.Swarm); err != nil {
		return nil, nil, fmt.Errorf("read the Swarm at %s: %w", m.Swarm.DaemonHost(), err)
	}
	if to, err = readCluster(ctx, m.Shoal.Client); err == nil {
		to.Volumes, err = m.Shoal.ListVolumes(ctx, false)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the shoal cluster, which must be formed first with 'shoal init' and 'shoal join': %w", err)
	}
	if slices.ContainsFunc(from.Nodes, func(n swarm.Node) bool { return to.node(n.ID) != nil }) {
		return nil, nil, fmt.Errorf("%s is shoal, not Swarm: select the Docker Engine's socket with --engine", m.Swarm.DaemonHost())
	}
	return from, to, from.nameNetworks(ctx, m.Swarm)
}

// Plan changes nothing. It fails unless shoal would accept every service. names
// selects stacks and services; none selects everything.
func (m *Migration) Plan(ctx context.Context, names []string) (*Plan, error) {
	from, to, err := m.read(ctx)
	if err != nil {
		return nil, err
	}
	p, err := newPlan(from, to, names)
	if err != nil {
		return nil, err
	}
	var refusals error
	for _, g := range p.Groups {
		refusals = errors.Join(refusals, m.checkAnonymousData(ctx, from, to, g))
		for _, s := range g {
			if m.RegistryAuth == nil {
				break
			}
			if s.spec.RegistryAuth, err = m.RegistryAuth(s.spec.TaskTemplate.ContainerSpec.Image); err != nil {
				return nil, fmt.Errorf("service %s: %w", s.spec.Name, err)
			}
		}
	}
	return p, errors.Join(refusals, m.check(ctx, p))
}

// check has the managers preview each group as if it were a stack.
func (m *Migration) check(ctx context.Context, p *Plan) (err error) {
	for _, g := range p.Groups {
		spec := p.asStack(g)
		if len(spec.Services) == 0 {
			continue
		}
		preview, refusal := m.Shoal.DeployStack(ctx, stackspec.PreviewStack, stackspec.Deploy{Spec: spec, Plan: true})
		p.Differences = append(p.Differences, preview.Warnings...)
		err = errors.Join(err, refusal)
	}
	return err
}

// asStack returns the services of a group with the new objects that they refer to.
func (p *Plan) asStack(g Group) (spec stackspec.Spec) {
	used := map[resource]bool{}
	for _, s := range g {
		if !s.exists {
			service := s.spec
			service.Labels = maps.Clone(service.Labels)
			delete(service.Labels, stackspec.Label)
			if len(p.Nodes) > 0 { // the nodes do not have their labels yet
				unconstrain(&service.ServiceSpec, func(c string) bool {
					_, _, _, isLabel := parseConstraint(c).NodeLabel()
					return isLabel
				})
			}
			spec.Services = append(spec.Services, service)
			maps.Copy(used, resourcesOf(&service.ServiceSpec))
		}
	}
	for _, n := range p.Networks {
		if n.Labels = nil; used[resource{kindNetwork, n.Name}] {
			spec.Networks = append(spec.Networks, n)
		}
	}
	for _, s := range p.Secrets {
		if used[resource{kindSecret, s.Spec.Name}] {
			spec.Secrets = append(spec.Secrets, swarm.SecretSpec{Name: s.Spec.Name, Data: []byte("unread")})
		}
	}
	for _, c := range p.Configs {
		if c.Labels = nil; used[resource{kindConfig, c.Name}] {
			spec.Configs = append(spec.Configs, c)
		}
	}
	return spec
}

// Apply copies the objects, and then moves one group at a time. A group that fails
// on shoal returns to Swarm.
func (m *Migration) Apply(ctx context.Context, p *Plan) error {
	if err := m.copyObjects(ctx, p); err != nil {
		return fmt.Errorf("%w; no service was stopped", err)
	}
	for _, g := range p.Groups {
		start := time.Now()
		err := m.move(ctx, g)
		switch {
		case err == nil:
			fmt.Fprintf(m.Out, "Moved in %s: %s\n", time.Since(start).Round(time.Second), g)
			continue
		case ctx.Err() != nil:
			return err
		}
		fmt.Fprintf(m.Out, "Failed: %v\n", err)
		if rollbackErr := m.Rollback(ctx, []string{g[0].spec.Name}); rollbackErr != nil {
			return fmt.Errorf("%w; the return to Swarm failed too: %w", err, rollbackErr)
		}
		return fmt.Errorf("%w; returned to Swarm: %s", err, g)
	}
	return nil
}

func (m *Migration) copyObjects(ctx context.Context, p *Plan) error {
	for _, n := range p.Nodes {
		err := command.Reread(func() error {
			now, _, err := m.Shoal.NodeInspectWithRaw(ctx, n.ID)
			if err != nil {
				return err
			}
			return m.Shoal.NodeUpdate(ctx, n.ID, now.Version, n.Spec)
		})
		if err != nil {
			return fmt.Errorf("update node %s: %w", n.Description.Hostname, err)
		}
	}
	for _, n := range p.Networks {
		if _, err := m.Shoal.NetworkCreate(ctx, n.Name, n.CreateOptions); err != nil {
			return fmt.Errorf("create network %s: %w", n.Name, err)
		}
	}
	for _, c := range p.Configs {
		if _, err := m.Shoal.ConfigCreate(ctx, c); err != nil {
			return fmt.Errorf("create config %s: %w", c.Name, err)
		}
	}
	return m.copySecrets(ctx, p.Secrets)
}

// move stops a group on Swarm and starts it on shoal. Every step can be repeated.
func (m *Migration) move(ctx context.Context, g Group) error {
	if err := m.prepare(ctx, g); err != nil {
		return err
	}
	fmt.Fprintf(m.Out, "Stopping on Swarm: %s\n", g)
	if err := m.stopOnSwarm(ctx, g); err != nil {
		return err
	}
	fmt.Fprintf(m.Out, "Starting on shoal: %s\n", g)
	for _, s := range g {
		if s.exists {
			continue
		}
		if _, err := m.Shoal.CreateService(ctx, s.spec); err != nil {
			return fmt.Errorf("create service %s: %w", s.spec.Name, err)
		}
	}
	if err := m.awaitGroup(ctx, g); err != nil {
		return err
	}
	for _, s := range g {
		s.record.Moved = true
		if err := m.updateOnSwarm(ctx, s.id, s.record.stop); err != nil {
			return err
		}
	}
	return nil
}

// prepare binds volumes and looks up IDs while the services still run.
func (m *Migration) prepare(ctx context.Context, g Group) error {
	for _, s := range g {
		if s.exists {
			continue
		}
		for _, b := range s.bindings {
			if err := m.Shoal.RebindVolume(ctx, b.volumeID, volumespec.Rebind{Slot: b.slot}); err != nil {
				return fmt.Errorf("assign a volume to %s: %w", b.slot, err)
			}
		}
		if err := m.resolveReferences(ctx, s.spec.TaskTemplate.ContainerSpec); err != nil {
			return fmt.Errorf("service %s: %w", s.spec.Name, err)
		}
	}
	return nil
}

func (m *Migration) resolveReferences(ctx context.Context, c *swarm.ContainerSpec) error {
	for _, ref := range c.Secrets {
		secret, _, err := m.Shoal.SecretInspectWithRaw(ctx, ref.SecretName)
		if err != nil {
			return err
		}
		ref.SecretID = secret.ID
	}
	for _, ref := range c.Configs {
		config, _, err := m.Shoal.ConfigInspectWithRaw(ctx, ref.ConfigName)
		if err != nil {
			return err
		}
		ref.ConfigID = config.ID
	}
	return nil
}

func (m *Migration) awaitGroup(ctx context.Context, g Group) error {
	wait, cancel := context.WithTimeout(ctx, m.Timeout)
	defer cancel()
	for _, s := range g {
		if !s.record.Healthy {
			continue
		}
		if err := m.Converge(wait, s.spec.Name); err != nil {
			if ctx.Err() == nil && wait.Err() != nil {
				tasks, _ := m.Shoal.TaskList(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(filters.Arg("service", s.spec.Name))})
				err = fmt.Errorf("not converged within --wait-timeout %s%s", m.Timeout, lastError(tasks))
			}
			m.printLogs(ctx, s)
			return fmt.Errorf("service %s: %w", s.spec.Name, err)
		}
	}
	return nil
}

// printLogs shows the end of a failed service's logs, which its removal deletes.
func (m *Migration) printLogs(ctx context.Context, s *Service) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	logs, err := m.Shoal.ServiceLogs(ctx, s.spec.Name, container.LogsOptions{ShowStdout: true, ShowStderr: true, Tail: "10"})
	if err != nil {
		return // the failure itself is reported
	}
	defer logs.Close()
	fmt.Fprintf(m.Out, "Last log lines of %s:\n", s.spec.Name)
	if s.spec.TaskTemplate.ContainerSpec.TTY {
		_, _ = io.Copy(m.Out, logs)
	} else {
		_, _ = stdcopy.StdCopy(m.Out, m.Out, logs)
	}
}

// poll calls done until it returns true, fails or times out.
func (m *Migration) poll(ctx context.Context, what string, done func() (bool, error)) error {
	for deadline := time.Now().Add(m.Timeout); time.Now().Before(deadline); {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := backoff.Pause(ctx, pollInterval); err != nil {
			return err
		}
	}
	return fmt.Errorf("timed out after --wait-timeout %s waiting for %s", m.Timeout, what)
}
