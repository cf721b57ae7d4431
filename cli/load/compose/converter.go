package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/load/build"
	"shoal/cli/load/extension"
)

// converter makes a stack of a project. It goes on after a problem, so that all
// of them are told at once.
type converter struct {
	generated []string // names of the secrets with x-generate

	stack        string
	in           *input
	model        map[string]any
	p            *types.Project
	origin       *origin
	report       *report
	builds       []build.Image
	external     External
	expanded     expansion // by the variables in environment files
	dataPaths    []stackspec.ProjectPath
	shipped      []swarm.SecretSpec             // archives of bind mounts
	volumeLabels map[string]map[string]string   // by volume key: the mount labels from x-volume
	awaited      map[string]bool                // services that others wait for to complete
	cloneJobs    map[string]string              // the profile of each job that runs only in clones
	sidecars     map[string][]string            // by the service whose tasks they run in
	hookPaths    map[string]path                // of pre_start hooks, keyed as in paths
	portCount    uint64                         // of all services so far, with ranges expanded
	read         int                            // bytes of variables
	linked       map[string]map[string][]string // service, network: names by which others link to it
	extensions   extensionTable

	archives        []shippedArchive
	ciphertexts     map[string]bool   // the content of the files that were decrypted
	variableSecrets map[string][]byte // the values of encrypted variables, by the names of their secrets
}

func (c *converter) fail(p path, format string, args ...any) {
	c.report.problems = append(c.report.problems, finding{c.origin.find(p), p, fmt.Sprintf(format, args...)})
}

// failAt is fail for something in a list, found by a text of it.
func (c *converter) failAt(p path, text, format string, args ...any) {
	c.report.problems = append(c.report.problems, finding{c.origin.findText(p, text), p, fmt.Sprintf(format, args...)})
}

func (c *converter) note(p path, format string, args ...any) {
	c.report.notes = append(c.report.notes, finding{c.origin.find(p), p, fmt.Sprintf(format, args...)})
}

// noteAt warns about the item below p that contains text.
func (c *converter) noteAt(p path, text, format string, args ...any) {
	c.report.notes = append(c.report.notes, finding{c.origin.findText(p, text), p, fmt.Sprintf(format, args...)})
}

func (c *converter) spec() (s stackspec.Spec) {
	c.fates(keyRoot(), c.model, "")
	c.checkExtensions(keyRoot(), c.model, "")
	c.checkObjectLabels()
	c.normalizeKeywords()
	c.dropSharedNamespaces()
	c.checkJobReferences()
	c.findSidecars()
	c.links()
	c.findAwaited()
	s.Claims = c.volumeExtensions()
	if len(c.p.Services) == len(c.cloneJobs) {
		c.fail("services", "no services to deploy%s", disabled(c.p))
	}
	for _, name := range slices.Sorted(maps.Keys(c.p.Services)) {
		if c.mainOf(name) == name {
			s.Services = append(s.Services, c.task(name)...)
		}
	}
	dropSourceNames(s.Services)
	c.checkPorts(s.Services)
	s.ExternalVolumes = c.externalVolumes()
	s.Networks = c.networks()
	s.Secrets, s.Configs = append(c.secrets(), c.shipped...), c.configs()
	s.GeneratedSecrets = slices.Sorted(slices.Values(c.generated))
	c.useVariableSecrets(&s)
	c.checkShipped()
	slices.SortFunc(s.Services, func(a, b stackspec.Service) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Networks, func(a, b network.CreateRequest) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Secrets, func(a, b swarm.SecretSpec) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Configs, func(a, b swarm.ConfigSpec) int { return cmp.Compare(a.Name, b.Name) })
	return s
}

func disabled(p *types.Project) string {
	if len(p.DisabledServices) == 0 {
		return ""
	}
	var profiles []string
	for _, s := range p.DisabledServices {
		profiles = append(profiles, s.Profiles...)
	}
	slices.Sort(profiles)
	return ": all services have profiles; enable one with --profile: " + strings.Join(slices.Compact(profiles), ", ")
}

// fates refuses and notes keys by the table.
func (c *converter) fates(n *keyNode, value any, p path) {
	if n.Rule != nil && (n.Rule.Ignored() || n.Rule.Rejected()) {
		c.fate(n.Rule, value, p)
		return
	}
	switch v := value.(type) {
	case []any:
		for i, e := range v {
			if items := n.Below["[]"]; items != nil {
				c.fates(items, e, p.item(i))
			}
		}
	case map[string]any:
		for key, e := range v {
			if _, off := c.p.DisabledServices[key]; off && isWorkloadSection(string(p)) {
				continue
			}
			if below := cmp.Or(n.Below[key], n.Below["*"]); below != nil {
				c.fates(below, e, p.next(key))
			}
		}
	}
}

func (c *converter) fate(r *keyRule, value any, p path) {
	switch {
	case extension.Says(value) && r.Rejected():
		c.fail(p, "not supported: %s", withoutMarkdown(r.Note))
	case extension.Says(value):
		c.note(p, "ignored: %s", withoutMarkdown(r.Note))
	}
}

// withoutMarkdown takes the marks of Markdown out of a note.
func withoutMarkdown(note string) string { return strings.ReplaceAll(note, "`", `"`) }

// service makes the spec that Docker's own stacks get for the same file, down
// to what is empty and what is left out: so neither finds a change in what the
// other one has deployed.
func (c *converter) service(key string, s types.ServiceConfig) stackspec.Service {
	p := c.pathOf(key)
	c.checkServiceName(p, key)
	image := c.image(p, key, s)
	labels := c.labelled(nil)
	deploy := s.Deploy
	if deploy == nil {
		deploy = &types.DeployConfig{}
	}
	maps.Copy(labels, c.labelled(deploy.Labels))
	if labels[stackspec.ImageLabel] == "" { // a file that was written has it, if the image is pinned
		labels[stackspec.ImageLabel] = image
	}
	if profile := c.cloneJobs[key]; profile != "" {
		labels[stackspec.ProfileLabel] = profile
	}
	ports := c.ports(p, s)
	endpoint, bound := c.endpoint(p, deploy.EndpointMode, ports)
	c.acceptPublicPorts(p, c.scope(key, ""), ports, endpoint.Ports, labels)
	out := stackspec.Service{ServiceSpec: swarm.ServiceSpec{
		Annotations: swarm.Annotations{Name: c.scope(key, ""), Labels: labels},
		TaskTemplate: swarm.TaskSpec{
			ContainerSpec: c.container(p, image, s),
			LogDriver:     logDriver(s.Logging),
			Resources:     c.resources(p, s, deploy),
			RestartPolicy: c.restart(p, s, deploy),
			Placement:     c.placement(p, deploy),
			Networks:      c.attachments(p, key, s),
		},
		EndpointSpec:   endpoint,
		Mode:           c.mode(p, s, deploy),
		UpdateConfig:   c.updates(p.next("deploy", "update_config"), deploy.UpdateConfig, "pause", "continue", "rollback"),
		RollbackConfig: c.updates(p.next("deploy", "rollback_config"), deploy.RollbackConfig, "pause", "continue", "rollback"),
	}}
	out.Run = c.run(p, s, deploy, bound)
	c.binds(p.next("volumes"), s, &out)
	out.DependsOn = c.dependencies(p, s)
	c.job(p, s, deploy, &out)
	c.autoscale(p, s, deploy, &out)
	return out
}

func (c *converter) checkServiceName(p path, key string) {
	const most = 63
	name := c.scope(key, "")
	switch {
	case len(name) > most:
		c.fail(p, "service name %s is longer than %d characters: shorten it", name, most)
	case checkStackName(name) != nil:
		c.fail(p, "invalid service name %s: use letters, digits, '-' and '_', starting and ending with a letter or digit", name)
	}
}

// container makes what a task's container is made of, by Docker's spec.
func (c *converter) container(p path, image string, s types.ServiceConfig) *swarm.ContainerSpec {
	add, drop := opts.EffectiveCapAddCapDrop(s.CapAdd, s.CapDrop)
	out := &swarm.ContainerSpec{
		Image: image, Command: s.Entrypoint, Args: s.Command, Hostname: s.Hostname,
		Hosts: c.hosts(p, s), DNSConfig: dnsConfig(s), Healthcheck: c.health(p.next("healthcheck"), s.HealthCheck),
		Env: c.environment(p, s), Labels: c.labelled(c.labels(p, s)), Dir: s.WorkingDir, User: s.User, Groups: s.GroupAdd,
		Mounts: c.mounts(p.next("volumes"), s.Volumes), StopGracePeriod: duration(s.StopGracePeriod), StopSignal: s.StopSignal,
		TTY: s.Tty, OpenStdin: s.StdinOpen, ReadOnly: s.ReadOnly, Init: s.Init, Sysctls: s.Sysctls,
		Secrets: c.secretRefs(p.next("secrets"), s.Secrets), Configs: c.configRefs(p.next("configs"), s.Configs),
		Privileges: &swarm.Privileges{}, CapabilityAdd: add, CapabilityDrop: drop,
		Ulimits: convertUlimits(s.Ulimits), OomScoreAdj: s.OomScoreAdj, Isolation: container.Isolation(s.Isolation),
	}
	c.checkServiceLabels(p, s, out.Labels)
	if s.Isolation != "" && s.Isolation != "default" {
		c.fail(p.next("isolation"), `%q is Windows-only: use "default" or omit it`, s.Isolation)
	}
	for key, words := range map[string]types.ShellCommand{"entrypoint": s.Entrypoint, "command": s.Command} {
		if words != nil && len(words) == 0 {
			c.note(p.next(key), "an empty value does not override the image's default")
		}
		if text, _ := modelAt(c.model, p.next(key)).(string); expectsShell(text) {
			c.note(p.next(key), "no shell runs this command, so its operators are passed as arguments: use sh -c '...'")
		}
	}
	return out
}
