package rbac

import (
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func TestOwnership(t *testing.T) {
	const privileged = `"Run":{"Privileged":true},"TaskTemplate":{"ContainerSpec":{"Image":"agent","Mounts":[{"Type":"volume","Source":"shop_cache"}]}}`
	v := with(t, fixture(t), putService(spec(t, "{"+privileged+"}"), 1)...)
	v = with(t, v, state.Put(&state.PersistentVolume{ID: "own", Name: "shop_data"}), state.Put(&state.PersistentVolume{ID: "other", Name: "bank_data"}))
	put := func(o state.Object) []state.Change { return []state.Change{state.Put(o)} }
	secret := func(id, name, stack string) []state.Change {
		return put(&state.Secret{ID: id, Spec: swarm.SecretSpec{Annotations: annotations(name, stack)}})
	}
	claim := func(c volumespec.Claim) []state.Change {
		c.Labels = annotations("", "shop").Labels
		return put(&state.VolumeClaim{Spec: c})
	}
	for name, c := range map[string]struct {
		changes []state.Change
		allowed bool
	}{
		"own secret":                     {secret("new", "password", "shop"), true},
		"secret outside stacks":          {secret("new", "password", ""), false},
		"secret with another's prefix":   {secret("new", "bank_password", "shop"), false},
		"relabel another's secret":       {secret("s-bank", "bank_key", "shop"), false},
		"give a secret away":             {secret("s-shop", "shop_key", "bank"), false},
		"remove own network":             {[]state.Change{state.Delete(state.KindNetwork, "n-shop")}, true},
		"remove another's network":       {[]state.Change{state.Delete(state.KindNetwork, "n-bank")}, false},
		"ingress network":                {put(&state.Network{ID: "new", Spec: swarm.NetworkSpec{Annotations: annotations("in", "shop"), Ingress: true}}), false},
		"node":                           {put(&state.Node{ID: "n1"}), false},
		"credential":                     {put(&state.Credential{ID: "new"}), false},
		"scale a privileged service":     {putService(spec(t, `{"Mode":{"Replicated":{"Replicas":5}},`+privileged+"}"), 2), true},
		"relabel a privileged service":   {putService(spec(t, `{"Labels":{"x":"y"},`+privileged+"}"), 2), false},
		"change a privileged service":    {putService(spec(t, run(`"Privileged":true`)), 2), false},
		"remove a privileged service":    {[]state.Change{state.Delete(state.KindService, "shop_web")}, true},
		"own claim":                      {claim(volumespec.Claim{Name: "shop_new"}), true},
		"claim that adopts another's":    {claim(volumespec.Claim{Name: "bank_data"}), false},
		"claim that adopts a directory":  {claim(volumespec.Claim{Name: "shop_etc"}), false},
		"claim that joins a group":       {claim(volumespec.Claim{Name: "shop_new", Group: "all"}), false},
		"command in a privileged task":   {claim(volumespec.Claim{Name: "shop_cache", Quiesce: &volumespec.Quiesce{Pre: []string{"sh"}}}), false},
		"schedule for own claim":         {claim(volumespec.Claim{Name: "shop_cache", Backup: &volumespec.BackupPolicy{To: "offsite"}}), true},
		"check in a privileged image":    {claim(volumespec.Claim{Name: "shop_cache", Backup: &volumespec.BackupPolicy{VerifyCommand: []string{"sh"}}}), false},
		"repository":                     {put(&state.BackupRepository{Spec: volumespec.StoredRepository{Repository: volumespec.Repository{Name: "shop_x"}}}), false},
		"snapshot of own volume":         {put(&state.VolumeOperation{ID: "op", Parts: []state.VolumePart{{VolumeID: "own"}}}), true},
		"snapshot with another's volume": {put(&state.VolumeOperation{ID: "op", Parts: []state.VolumePart{{VolumeID: "own"}, {VolumeID: "other"}}}), false},
		"backup":                         {put(&state.VolumeOperation{ID: "op", Parts: []state.VolumePart{{VolumeID: "own"}}, Repository: &volumespec.Repository{}}), false},
	} {
		if err := Admit(v, deployer(), c.changes); (err == nil) != c.allowed || err != nil && !errdefs.IsPermissionDenied(err) {
			t.Errorf("%s: allowed should be %t: %v", name, c.allowed, err)
		}
		if err := Admit(v, &access.Rights{Role: access.Viewer}, c.changes); err == nil {
			t.Errorf("%s: allowed for a viewer", name)
		}
	}
	running := &state.Task{ServiceID: "shop_web", Revision: 1}
	v = with(t, v, putService(spec(t, "{}"), 2)...)
	if CheckExec(v, *deployer(), running) == nil || CheckExec(v, *deployer(access.Privileged), running) != nil {
		t.Error("exec must need the grants of the task's own revision")
	}
}
