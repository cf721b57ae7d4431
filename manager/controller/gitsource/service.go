package gitsource

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/gitspec"
	"shoal/api/runspec"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

const (
	// digestLabel identifies the spec that the service was last given. Changes that an admin makes stay until it differs.
	digestLabel = gitspec.Label + ".digest"
	// workBytes has room for the objects of a commit and for its files.
	workBytes = 2*gitspec.MaxCheckoutBytes + 16<<20
	// memoryBytes includes workBytes, which are in memory.
	memoryBytes = 1 << 30
	nobody      = "65534"
)

// serviceOf returns the service of a source, or nil.
func serviceOf(v *state.View, s *state.GitSource) *state.Service {
	if service := v.ServiceByName(s.ServiceName); service != nil && service.Spec.Labels[gitspec.Label] == s.Spec.Stack {
		return service
	}
	return nil
}

// isOnOneMachine reports whether a manager has a loopback address.
func isOnOneMachine(v *state.View) bool {
	for n := range v.Nodes() {
		addr, err := netip.ParseAddrPort(n.Addr)
		isLoopback := err == nil && addr.Addr().IsLoopback()
		if isLoopback && n.Spec.Role == swarm.NodeRoleManager {
			return true
		}
	}
	return false
}

// serviceSpec returns the service of a source. Its secrets have no IDs yet.
func serviceSpec(v *state.View, s *state.GitSource) api.ServiceSpec {
	work := &mount.TmpfsOptions{SizeBytes: workBytes, Mode: 0o1777}
	spec := api.ServiceSpec{
		Run:    &runspec.Spec{SelfImage: true, Pull: runspec.PullNever, SecurityOpt: []string{"no-new-privileges"}},
		Name:   s.ServiceName,
		Labels: labelsOf(s),
		// A rollback would restore the old digest, and so start the same update again at once.
		UpdateConfig: &swarm.UpdateConfig{Parallelism: 1, FailureAction: swarm.UpdateFailureActionContinue},
		TaskTemplate: swarm.TaskSpec{
			ContainerSpec: &swarm.ContainerSpec{
				Image: runspec.SelfImageName, Command: []string{runspec.SelfProgram, "git", "watch", s.Spec.Stack},
				User: nobody + ":" + nobody, ReadOnly: true, CapabilityDrop: []string{"ALL"},
				Mounts:  []mount.Mount{{Type: mount.TypeTmpfs, Target: gitspec.WorkDir, TmpfsOptions: work}},
				Secrets: secretReferences(v, s),
			},
			Resources: &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: memoryBytes, Pids: 256}, Reservations: &swarm.Resources{NanoCPUs: 1e7}},
			Placement: &swarm.Placement{Constraints: []string{"node.role == manager"}},
		},
	}
	if container := spec.TaskTemplate.ContainerSpec; s.Status.Generation > 0 {
		container.Env = append(container.Env, fmt.Sprint(gitspec.EnvGeneration, "=", s.Status.Generation))
	}
	if isOnOneMachine(v) {
		spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "host"}}
	}
	encoded, _ := json.Marshal(spec) // it has only plain values
	spec.Labels[digestLabel] = fmt.Sprintf("%.8x", sha256.Sum256(encoded))
	return spec
}

func secretReferences(v *state.View, s *state.GitSource) (references []*swarm.SecretReference) {
	add := func(name, target string) {
		if name != "" {
			file := &swarm.SecretReferenceFileTarget{Name: target, UID: nobody, GID: nobody, Mode: 0o400}
			references = append(references, &swarm.SecretReference{SecretName: name, File: file})
		}
	}
	add(tokenSecret(s), gitspec.TokenFile)
	add(s.Spec.Secret, gitspec.CredentialFile)
	add(s.Spec.RegistrySecret, gitspec.DockerDir+"/config.json")
	if ownSecret(v, s, ageSecret(s)) != nil {
		add(ageSecret(s), gitspec.AgeKeyFile)
	}
	return references
}

// planService creates the service of a source, or updates old if its spec has changed.
func planService(v *state.View, s *state.GitSource, old *state.Service, now time.Time) ([]state.Change, error) {
	spec := serviceSpec(v, s)
	if old != nil && old.Spec.Labels[digestLabel] == spec.Labels[digestLabel] {
		return nil, nil
	}
	for _, reference := range spec.TaskTemplate.ContainerSpec.Secrets {
		secret, err := query.SecretValue.Find(v, reference.SecretName)
		if err != nil {
			return nil, fmt.Errorf("service of the Git source of stack %s: %w", s.Spec.Stack, err)
		}
		reference.SecretID = secret.ID
	}
	if err := validate.CheckSpec(&spec); err != nil {
		return nil, err
	}
	if old == nil {
		return control.PlanServiceCreate(v, id.New(), spec, []string{spec.Name}, now)
	}
	return control.PlanServiceUpdate(v, control.ServiceUpdate{Ref: old.ID, Version: old.Version.Index, Spec: spec, Now: now})
}
