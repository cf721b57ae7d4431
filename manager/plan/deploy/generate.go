package deploy

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// randomValue has 32 hex digits, which need no quoting anywhere, and fit the shortest limit of MySQL.
func randomValue() []byte {
	var value [16]byte
	_, _ = rand.Read(value[:]) // it never fails
	return hex.AppendEncode(nil, value[:])
}

func checkGenerated(spec swarm.SecretSpec) error {
	if len(spec.Data) > 0 || spec.Templating != nil {
		return apierr.Invalid("is in GeneratedSecrets, but has Data or Templating: remove one")
	}
	spec.Data = randomValue()
	return validate.CheckValue(query.SecretValue, spec)
}

func (p *StackPlan) warnOfSecret(name, format string, args ...any) {
	p.Out.Warnings = append(p.Out.Warnings, "secret "+name+": "+fmt.Sprintf(format, args...))
}

// generatedSecret creates a secret unless it exists. It never changes a value.
func (p *StackPlan) generatedSecret(spec swarm.SecretSpec) (action string, err error) {
	spec.Labels = withMark(spec.Labels, stackspec.GeneratedKept)
	old := p.view().SecretByName(spec.Name)
	if old == nil {
		return stackspec.Create, p.createGenerated(spec)
	}
	if old.Spec.Labels[stackspec.Label] == "" {
		p.warnOfSecret(spec.Name, "no value is generated, because it already exists outside any stack; it is used like an external secret")
		return stackspec.Keep, nil
	}
	if err := p.foreign(old.Spec.Labels); err != nil {
		return "", err
	}
	if maps.Equal(old.Spec.Labels, spec.Labels) {
		return stackspec.Keep, nil
	}
	if !old.IsGenerated() {
		p.warnOfSecret(spec.Name, "no value is generated, because it already has one; that is kept from now on")
	}
	next := *old
	next.Spec.Labels = spec.Labels
	if err := p.put(state.Put(&next)); err != nil {
		return "", err
	}
	return stackspec.Update, p.put(planMark(p.view(), spec.Name, stackspec.GeneratedKept)...)
}

func (p *StackPlan) createGenerated(spec swarm.SecretSpec) error {
	var refusal error
	if earlier, users := p.predecessor(spec.Name); earlier != nil {
		spec.Data = earlier.Spec.Data
		p.ReadFrom = append(p.ReadFrom, users...)
		p.warnOfSecret(spec.Name, "no value is generated; it keeps that of secret %s, which it replaces", earlier.Spec.Name)
	} else {
		spec.Data = randomValue()
		refusal = p.checkOlderData(spec.Name)
	}
	// Also after a refusal, or each of its services would report that it is missing.
	if err := p.put(state.Put(query.SecretValue.Object(&query.Value{ID: p.newID(), Number: 1, Spec: spec}))); err != nil {
		return err
	}
	return refusal
}

// givenSecret is value for a secret that may be a generated one so far.
func (p *StackPlan) givenSecret(spec swarm.SecretSpec) (action string, err error) {
	old := p.view().SecretByName(spec.Name)
	wasGenerated := old.IsGenerated() && old.Spec.Labels[stackspec.Label] == p.stack
	if wasGenerated && p.back != nil {
		return stackspec.Keep, nil // like the data that depends on it, it does not roll back
	}
	if wasGenerated && !query.SecretValue.Same(old.Spec.Data, spec.Data) && !query.ValueOfSecret(old).Replaces(spec.Data) {
		p.warnOfSecret(spec.Name, "this replaces its generated value; a database keeps the password that it has stored")
	}
	if action, err = p.value(query.SecretValue, spec); err != nil {
		return "", err
	}
	return action, p.put(planMark(p.view(), spec.Name, spec.Labels[stackspec.GeneratedLabel])...)
}

// planMark sets stackspec.GeneratedLabel on all versions of a secret, so that they are kept or removed together.
func planMark(v *state.View, name, mark string) (changes []state.Change) {
	for s := range v.SecretVersions(name) {
		if s.Spec.Labels[stackspec.GeneratedLabel] != mark {
			next := *s
			next.Spec.Labels = withMark(s.Spec.Labels, mark)
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

func withMark(labels map[string]string, mark string) map[string]string {
	marked := map[string]string{}
	maps.Copy(marked, labels)
	marked[stackspec.GeneratedLabel] = mark
	if mark == "" {
		delete(marked, stackspec.GeneratedLabel)
	}
	return marked
}

// usersOf returns the services of the spec that receive a secret.
func (p *StackPlan) usersOf(name string) []stackspec.Service {
	return slices.DeleteFunc(slices.Clone(p.spec.Services), func(s stackspec.Service) bool { return !usesSecret([]stackspec.Service{s}, name) })
}

// dropped returns the stack's service that wanted replaces, or nil, and the secrets that it loses.
func (p *StackPlan) dropped(wanted stackspec.Service) (*state.Service, []*swarm.SecretReference) {
	old := p.base.ServiceByName(wanted.Name)
	if old == nil || old.Spec.Labels[stackspec.Label] != p.stack {
		return nil, nil
	}
	isKept := func(ref *swarm.SecretReference) bool { return usesSecret([]stackspec.Service{wanted}, ref.SecretName) }
	return old, slices.DeleteFunc(slices.Clone(query.Deref(old.Spec.TaskTemplate.ContainerSpec).Secrets), isKept)
}

// predecessor returns the secret that running services have in the place of a new one: under its key in the file,
// as an external secret is named, or at its target. It is nil unless they agree on the value.
func (p *StackPlan) predecessor(name string) (found *state.Secret, users []*state.Service) {
	for _, wanted := range p.usersOf(name) {
		old, refs := p.dropped(wanted)
		for _, ref := range refs {
			isSameTarget := func(r *swarm.SecretReference) bool {
				return r.SecretName == name && query.Deref(r.File).Name == query.Deref(ref.File).Name
			}
			isReplaced := p.stack+"_"+ref.SecretName == name || slices.ContainsFunc(wanted.TaskTemplate.ContainerSpec.Secrets, isSameTarget)
			secret := p.base.Secret(ref.SecretID)
			if !isReplaced || secret == nil {
				continue
			}
			isAmbiguous := found != nil && !query.SecretValue.Same(found.Spec.Data, secret.Spec.Data)
			if isAmbiguous || secret.Spec.Templating != nil {
				return nil, nil
			}
			found = secret
			users = append(users, old)
		}
	}
	return found, users
}

// checkOlderData refuses a new value for a service whose data may have been written with another one. If running services
// only gain the secret, or the data is merely restorable, it warns.
func (p *StackPlan) checkOlderData(name string) error {
	for _, wanted := range p.usersOf(name) {
		for _, volume := range p.writableVolumes(wanted) {
			switch hasData := hasData(p.base, volume); {
			case hasData && !p.onlyAdds(wanted, volume):
				return apierr.Precondition("has no stored value, but volume %s of service %s already has data, which a new password may not fit: "+
					`save the existing password, or any new one if the data needs none, in a file, and run "shoal secret create --label %s=%s %s FILE"`,
					volume, wanted.Name, stackspec.Label, p.stack, name)
			case hasData || binding.CanReturn(p.base, func(other string) bool { return other == volume }):
				p.warnOfSecret(name, `its new value is unknown to the existing data or backups of volume %s; `+
					`if they need an earlier one, store that with "shoal secret set %s FILE"`, volume, name)
			}
		}
	}
	return nil
}

func (p *StackPlan) writableVolumes(s stackspec.Service) (names []string) {
	for _, m := range binding.DataMounts(p.base, &s.ServiceSpec) {
		if !m.ReadOnly {
			names = append(names, expandedNames(p.base, s.Name, m.Source)...)
		}
	}
	return names
}

func hasData(v *state.View, volume string) bool {
	for p := range v.VolumesNamed(volume) {
		if p.Live() && p.Phase != volumespec.Pending {
			return true
		}
	}
	return false
}

// onlyAdds reports whether a volume's services keep working as they do: wanted loses no secret and no variable,
// or is new beside a service that stays.
func (p *StackPlan) onlyAdds(wanted stackspec.Service, volume string) bool {
	old, lostSecrets := p.dropped(wanted)
	if old == nil {
		return slices.ContainsFunc(slices.Collect(p.base.ServicesMounting(volume)), p.defines)
	}
	isLost := func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return !slices.ContainsFunc(wanted.TaskTemplate.ContainerSpec.Env, func(kept string) bool { return kept == name || strings.HasPrefix(kept, name+"=") })
	}
	return len(lostSecrets) == 0 && !slices.ContainsFunc(query.Deref(old.Spec.TaskTemplate.ContainerSpec).Env, isLost)
}
