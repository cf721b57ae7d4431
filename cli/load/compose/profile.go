package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/stackspec"
)

// ErrNoProfileService means that the working directory has no files of the stack, or that no profile in them disables the service.
var ErrNoProfileService = errors.New("no such service behind a profile")

// LoadProfileService is Load for one service or job that its profiles disable. The other services of these stay disabled.
func LoadProfileService(ctx context.Context, o Options, key string) (*Project, error) {
	o, err := o.withRemembered()
	if err != nil {
		return nil, errors.Join(ErrNoProfileService, err)
	}
	o.profileService = key
	p, err := loadRemembered(ctx, o)
	if err != nil {
		return nil, err
	}
	return p, p.Select([]string{key}, nil)
}

// enableProfileService enables the service of LoadProfileService, if there is one.
func (c *converter) enableProfileService() error {
	key := c.in.profileService
	service, isService := c.p.DisabledServices[key]
	job, isJob := c.p.DisabledJobs[key]
	switch {
	case key == "":
	case isService:
		if strings.HasPrefix(service.NetworkMode, types.ServicePrefix) {
			c.fail(at(servicesKey, key, "network_mode"), "a sidecar cannot run alone: deploy its profile, or remove this key")
			return c.report.err()
		}
		put(&c.p.Services, key, service)
		delete(c.p.DisabledServices, key)
	case isJob:
		put(&c.p.Jobs, key, job)
		delete(c.p.DisabledJobs, key)
	default:
		return ErrNoProfileService
	}
	return nil
}

func profilesOf(p *types.Project) []string {
	profiles := p.AllServices().GetProfiles()
	for _, job := range p.AllJobs() {
		profiles = append(profiles, job.Profiles...)
	}
	return profiles
}

// checkProfiles refuses a misspelled profile that would remove the services of the stored ones.
func (in *input) checkProfiles(o Options) error {
	stored := in.memory.stored.Profiles
	isDropped := func(name string) bool {
		return !slices.Contains(o.Profiles, name) && slices.Contains(in.knownProfiles, name)
	}
	if !slices.ContainsFunc(stored, isDropped) {
		return nil
	}
	for _, name := range o.Profiles {
		if name != "" && name != "*" && !slices.Contains(in.knownProfiles, name) {
			return fmt.Errorf("no service has the profile %s, and the stack runs %s: correct --profile, or pass --profile '' for none", name, strings.Join(stored, ", "))
		}
	}
	return nil
}

// addCloneJobs enables the jobs of the profiles for clones, to be stored. They are ordinary services only if the user has
// named one of their profiles: "*" must not run a job that masks data on the original.
func (c *converter) addCloneJobs() {
	isNamed := func(profile string) bool { return slices.Contains(c.in.profiles, profile) }
	for key, s := range c.p.AllServices() {
		isOfClone := slices.Contains(s.Profiles, stackspec.ProfileClone)
		isOfRehearsal := slices.Contains(s.Profiles, stackspec.ProfileRehearsal)
		switch {
		case !isOfClone && !isOfRehearsal, slices.ContainsFunc(s.Profiles, isNamed):
			continue
		case isOfClone && isOfRehearsal:
			c.fail(c.pathOf(key).next("profiles"), "a job either prepares a clone or tests a rehearsal: define one for each profile")
		case isOfClone:
			put(&c.cloneJobs, key, stackspec.ProfileClone)
		default:
			put(&c.cloneJobs, key, stackspec.ProfileRehearsal)
		}
		put(&c.p.Services, key, s)
		delete(c.p.DisabledServices, key)
		delete(c.p.Jobs, key) // a clone starts it, whatever its triggers are
	}
}
