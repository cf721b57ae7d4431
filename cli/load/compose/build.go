package compose

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/cli/load/build"
	"shoal/core/imagebuild"
	"shoal/internal/docker/platform"
)

func (c *converter) build(p path, key, name string, s types.ServiceConfig) {
	b := s.Build
	out := build.Image{
		Service: key, Name: name, Tags: b.Tags, Context: b.Context, Dockerfile: b.Dockerfile, Inline: b.DockerfileInline,
		Args: map[string]*string{}, Target: b.Target, Labels: b.Labels, Network: b.Network, ShmSize: int64(b.ShmSize),
		Ulimits: convertUlimits(b.Ulimits), CacheFrom: b.CacheFrom, Platform: s.Platform, Isolation: b.Isolation, Pull: b.Pull, NoCache: b.NoCache,
		Secrets: c.buildSecrets(p.next("secrets"), b.Secrets),
	}
	if out.Context == "" {
		out.Context = c.in.dir
	}
	for name, value := range b.Args {
		if value == nil {
			if set, ok := c.in.lookup(name); ok {
				value = &set
			}
		}
		out.Args[name] = value
	}
	for _, host := range slices.Sorted(maps.Keys(b.ExtraHosts)) {
		for _, ip := range b.ExtraHosts[host] {
			out.ExtraHosts = append(out.ExtraHosts, host+":"+ip)
		}
	}
	switch {
	case b.Dockerfile != "" && b.DockerfileInline != "":
		c.fail(p.next("dockerfile_inline"), "conflicts with dockerfile: remove one")
	case len(b.Platforms) > 1:
		c.fail(p.next("platforms"), "multi-platform builds are not supported: build with docker buildx build --push and set image")
	case len(b.Platforms) == 1 && s.Platform != "" && !platform.Equal(s.Platform, b.Platforms[0]):
		c.fail(p.next("platforms"), "must match the service's platform, %s", s.Platform)
	case len(b.Platforms) == 1:
		out.Platform = b.Platforms[0]
	}
	c.builds = append(c.builds, out)
}

// CheckBuilds reports the local contexts and Dockerfiles that are missing. Load does not, because --no-build needs neither.
func (p *Project) CheckBuilds() error {
	var problems []error
	for _, b := range p.Builds {
		if imagebuild.IsRemote(b.Context) {
			continue
		}
		if _, err := imagebuild.Open(b.Context, b.Dockerfile, b.Inline); err != nil {
			key := p.paths["service "+p.Name+"_"+b.Service].next("build")
			problems = append(problems, errors.New(finding{p.origin.find(key), key, err.Error() + "; only a deploy with --no-build works without it"}.String()))
		}
	}
	return errors.Join(problems...)
}

// buildSecrets reads the secrets of a build, by the ID that its Dockerfile uses.
func (c *converter) buildSecrets(p path, refs []types.ServiceSecretConfig) map[string][]byte {
	if len(refs) == 0 {
		return nil
	}
	secrets := map[string][]byte{}
	for _, ref := range refs {
		switch declared, ok := c.p.Secrets[ref.Source]; {
		case !ok:
			c.fail(p, "secret %s is not declared: add it to the top-level secrets", ref.Source)
		case bool(declared.External):
			c.fail(p, "secret %s is external, but a build cannot read the cluster's secrets: set file or environment", ref.Source)
		case c.isGenerated(c.secret(ref.Source)):
			c.fail(p, "secret %s is generated, but a build cannot read the cluster's secrets: set file or environment", ref.Source)
		case c.in.memory.replays && declared.File != "": // a replay builds nothing
		default:
			secrets[cmp.Or(ref.Target, ref.Source)], _ = c.content(c.secret(ref.Source)) // it reports its own failures
		}
	}
	return secrets
}

// onlyForBuilds reports whether builds use a secret and no task does, so that the cluster need not store it.
func (c *converter) onlyForBuilds(key string) (only bool) {
	isKey := func(ref types.ServiceSecretConfig) bool { return ref.Source == key }
	for _, s := range c.p.Services {
		if slices.ContainsFunc(s.Secrets, isKey) {
			return false
		}
		only = only || s.Build != nil && slices.ContainsFunc(s.Build.Secrets, isKey)
	}
	return only
}
