package gitsync

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/compose"
	"shoal/cli/internal/gap"
	"shoal/internal/pin"
)

// review finds what a commit would lose because it is read in a task, and not on the machine of its author.
// Its errors quote no value.
type review struct {
	project *compose.Project
	running []swarm.Service
	dir     string // of the checkout
	// isFirst means that the running services were deployed in another way.
	isFirst  bool
	isStrict bool
}

// hostPathError has paths on the nodes, which look like those in the checkout.
type hostPathError struct{ error }

const (
	provideVariable = "a source has only the variables in the repository, so commit it in .env; pass a secret one only through an env_file encrypted with age"
	deployByHand    = "if that is intended, deploy these files once with 'shoal deploy' first"
)

func (r review) check() error {
	var errs []error
	for _, v := range r.project.Gaps.Variables {
		errs = append(errs, r.checkVariable(v))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for _, s := range r.project.Spec.Services {
		if err := r.checkWritableMounts(s); err != nil {
			return hostPathError{err}
		}
		errs = append(errs, r.checkEnvironment(s))
	}
	for _, m := range r.project.Gaps.Mounts {
		errs = append(errs, r.checkProvided(m))
	}
	return errors.Join(errs...)
}

// containerOf returns an empty spec for a service that does not exist.
func (r review) containerOf(service string) *swarm.ContainerSpec {
	for _, s := range r.running {
		if s.Spec.Name == service {
			return s.Spec.TaskTemplate.ContainerSpec
		}
	}
	return &swarm.ContainerSpec{}
}

func (r review) checkVariable(v gap.Variable) error {
	if v.Key == "build" {
		return nil
	}
	if r.isStrict && !v.Optional {
		return fmt.Errorf("%svariable %s is not set: %s; for an empty value write ${%[2]s:-}, and for the text itself $$%[2]s", v.Place, v.Name, provideVariable)
	}
	for _, s := range r.project.Spec.Services {
		was := valueAt(r.containerOf(s.Name), v)
		is := valueAt(s.TaskTemplate.ContainerSpec, v)
		isSame := was == is || v.Key == "image" && pin.SameImage(was, is)
		usesIt := v.Service == s.Name || v.Service == "" && r.isFirst
		isNewDefault := v.Optional && is != "" && !r.isFirst
		if usesIt && was != "" && !isSame && !isNewDefault {
			return fmt.Errorf("%svariable %s is not set, so service %s would lose the value that it runs with: %s; or write the new value in its place",
				v.Place, v.Name, s.Name, provideVariable)
		}
	}
	return nil
}

// valueAt returns the setting in which a variable is used, or "" for one that is not compared.
func valueAt(c *swarm.ContainerSpec, v gap.Variable) string {
	switch v.Key {
	case "environment":
		return valueOf(c.Env, v.Entry)
	case "image":
		return c.Image
	case "command", "entrypoint":
		return strings.Join(slices.Concat(c.Command, c.Args), "\x00")
	}
	return ""
}

func valueOf(env []string, name string) string {
	for _, pair := range env {
		if value, found := strings.CutPrefix(pair, name+"="); found {
			return value
		}
	}
	return ""
}

// checkEnvironment finds values that came from a shell, an optional env file or an override file.
func (r review) checkEnvironment(s stackspec.Service) error {
	env := s.TaskTemplate.ContainerSpec.Env
	var lost []string
	for _, pair := range r.containerOf(s.Name).Env {
		name, value, _ := strings.Cut(pair, "=")
		isFromSecret := s.Run != nil && slices.ContainsFunc(s.Run.Env, func(v runspec.EnvVar) bool { return v.Name == name })
		isFromFile := valueOf(env, name+"_FILE") != ""
		isEmptied := value != "" && valueOf(env, name) == "" && !isFromSecret && !isFromFile
		isFromShell := slices.Contains(env, name)
		if isEmptied && (r.isFirst || isFromShell) {
			lost = append(lost, name)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("service %s would lose the value of %s: %s; if that is intended, first run 'shoal service update --env-rm %s %[1]s'",
		s.Name, strings.Join(lost, ", "), provideVariable, strings.Join(lost, " --env-rm "))
}

// formerMounts returns the mounts of a service or, if it is new, those of the services that it may replace.
func (r review) formerMounts(service string) (mounts []mount.Mount) {
	if c := r.containerOf(service); c.Image != "" {
		return c.Mounts
	}
	for _, old := range r.running {
		if !slices.ContainsFunc(r.project.Spec.Services, func(s stackspec.Service) bool { return s.Name == old.Spec.Name }) {
			mounts = append(mounts, old.Spec.TaskTemplate.ContainerSpec.Mounts...)
		}
	}
	return mounts
}

// checkWritableMounts refuses to leave data behind, unless a later commit names another place in full.
func (r review) checkWritableMounts(s stackspec.Service) error {
	mounts := s.TaskTemplate.ContainerSpec.Mounts
	for _, old := range r.formerMounts(s.Name) {
		isKept := slices.ContainsFunc(mounts, func(m mount.Mount) bool { return m.Source == old.Source })
		isShipped := slices.ContainsFunc(r.project.ShippedMounts(), func(m *mount.Mount) bool { return m.Target == old.Target })
		if old.ReadOnly || old.Source == "" || isKept || isShipped {
			continue
		}
		i := slices.IndexFunc(r.project.Gaps.Mounts, func(m gap.Mount) bool { return m.Service == s.Name && m.Target == old.Target })
		switch {
		case i >= 0 && old.Type == mount.TypeBind:
			m := r.project.Gaps.Mounts[i]
			return fmt.Errorf("%sthe mount at %s would move from %s to %s, without its data: write %[3]s in full, "+
				"or add :ro if it has only files of the repository", strings.TrimPrefix(m.Place, r.dir+"/"), m.Target, old.Source, m.Source)
		case r.isFirst && r.containerOf(s.Name).Image != "":
			return fmt.Errorf("service %s would no longer mount %s at %s: add that mount to the files; %s", s.Name, old.Source, old.Target, deployByHand)
		}
	}
	return nil
}

// checkProvided refuses a mount of the checkout that no node will have.
func (r review) checkProvided(m gap.Mount) error {
	isInUse := slices.ContainsFunc(r.containerOf(m.Service).Mounts, func(old mount.Mount) bool { return old.Source == m.Source })
	_, errStat := os.Stat(m.Source)
	switch {
	case m.Created && m.Unshipped == nil, isInUse && !r.isStrict, !contains(r.dir, m.Source):
		return nil
	case m.Unshipped != nil:
		return fmt.Errorf("%s%s cannot be shipped to the nodes, because %w: put it in an image or a volume", m.Place, m.Source, m.Unshipped)
	case errors.Is(errStat, fs.ErrNotExist):
		return fmt.Errorf("%s%s is not in the commit: commit it, or remove the mount", m.Place, m.Source)
	case isInUse && !m.ReadOnly: // the nodes have created it, and the repository has gained a file in it
		return nil
	}
	return fmt.Errorf("%s%s is writable, so it is not shipped to the nodes: add :ro to its mounts, or use a named volume for data", m.Place, m.Source)
}
