package deploy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/id"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// shop is a stack with one service, which writes to shop_data unless a test changes that.
type shop struct {
	*statetest.Store
	t *testing.T
}

func newShop(t *testing.T) shop {
	cluster := &state.Cluster{FeatureLevel: state.Level}
	cluster.ID = "cluster"
	return shop{statetest.New(cluster), t}
}

func withPassword(c *swarm.ContainerSpec) {
	c.Secrets = []*swarm.SecretReference{{SecretName: "shop_pw", File: &swarm.SecretReferenceFileTarget{Name: "pw", UID: "0", GID: "0"}}}
}

func (s shop) deploy(edits ...func(*swarm.ContainerSpec)) (warnings []string, _ error) {
	c := &swarm.ContainerSpec{Image: "db:1", Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: "shop_data", Target: "/data"}}}
	for _, edit := range edits {
		edit(c)
	}
	var d stackspec.Deploy
	d.Spec.Services = []stackspec.Service{{Name: "shop_db", TaskTemplate: swarm.TaskSpec{ContainerSpec: c}}}
	if c.Secrets != nil {
		d.Spec.Secrets = []swarm.SecretSpec{{Name: "shop_pw"}}
		d.Spec.GeneratedSecrets = []string{"shop_pw"}
	}
	if err := CheckStack("shop", &d.Spec); err != nil {
		s.t.Fatal(err)
	}
	p, err := PlanDeploy(s.View(), "shop", &d, nil, time.Now(), id.New)
	if err != nil {
		return nil, err
	}
	s.Apply(p.Changes...)
	return p.Out.Warnings, nil
}

func (s shop) mustDeploy(edits ...func(*swarm.ContainerSpec)) {
	s.t.Helper()
	if _, err := s.deploy(edits...); err != nil {
		s.t.Fatal(err)
	}
}

func shopData(phase volumespec.Phase) *state.PersistentVolume {
	return &state.PersistentVolume{ID: "volume", Name: "shop_data", Phase: phase, Location: volumespec.Location{ID: "data", NodeID: "n1"}}
}

func shopBackup() *state.KnownBackup {
	return &state.KnownBackup{Backup: volumespec.Backup{ID: "backup", Volume: "shop_data.1"}}
}

func TestNoValueIsGeneratedSilentlyForOlderData(t *testing.T) {
	const refusal, warning = "already has data", "its new value is unknown"
	for name, c := range map[string]struct {
		running func(*swarm.ContainerSpec)
		data    state.Object
		want    string
	}{
		"an empty volume":          {data: shopData(volumespec.Pending)},
		"data without a service":   {data: shopData(volumespec.Ready), want: refusal},
		"data in the trash":        {data: shopData(volumespec.Trashed), want: warning},
		"a backup":                 {data: shopBackup(), want: warning},
		"the service gains it":     {func(*swarm.ContainerSpec) {}, shopData(volumespec.Ready), warning},
		"it replaces a variable":   {func(c *swarm.ContainerSpec) { c.Env = []string{"PASSWORD=old"} }, shopData(volumespec.Ready), refusal},
		"the stack has its secret": {withPassword, shopData(volumespec.Ready), ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			if c.running != nil {
				s.mustDeploy(c.running)
			}
			s.Put(c.data)
			warnings, err := s.deploy(withPassword)
			got := fmt.Sprint(warnings, err)
			if strings.Contains(got, warning) != (c.want == warning) || strings.Contains(got, refusal) != (c.want == refusal) || (err != nil) != (c.want == refusal) {
				t.Errorf("got %s, want %q", got, c.want)
			}
		})
	}
}

func TestWhenAGeneratedSecretExpires(t *testing.T) {
	mounts := func(m mount.Mount) func(*swarm.ContainerSpec) {
		m.Target = "/more"
		return func(c *swarm.ContainerSpec) { c.Mounts = append(c.Mounts, m) }
	}
	nfs := &mount.VolumeOptions{DriverConfig: &mount.Driver{Name: "local", Options: map[string]string{"type": "nfs", "device": ":/data"}}}
	for name, c := range map[string]struct {
		more          func(*swarm.ContainerSpec)
		before, after state.Object // the removal; the former is gone afterwards
		keepsVolumes  bool
		expires       bool
	}{
		"no data is left":             {expires: true},
		"the trash was emptied":       {before: shopData(volumespec.Ready), expires: true},
		"a read-only bind mount":      {more: mounts(mount.Mount{Type: mount.TypeBind, Source: "/etc", ReadOnly: true}), expires: true},
		"without --volumes":           {keepsVolumes: true},
		"in the trash":                {after: shopData(volumespec.Trashed)},
		"backed up later":             {after: shopBackup()},
		"its repository was removed":  {before: shopBackup()},
		"a writable bind mount":       {more: mounts(mount.Mount{Type: mount.TypeBind, Source: "/srv"})},
		"a volume with another name":  {more: mounts(mount.Mount{Type: mount.TypeVolume, Source: "legacy"})},
		"a volume on a remote server": {more: mounts(mount.Mount{Type: mount.TypeVolume, Source: "shop_nfs", VolumeOptions: nfs})},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			edits := []func(*swarm.ContainerSpec){withPassword}
			if c.more != nil {
				edits = append(edits, c.more)
			}
			s.mustDeploy(edits...)
			if c.before != nil {
				s.Put(c.before)
			}
			changes, err := PlanStackRemovalWithVolumes(s.View(), "shop", func(state.Object) bool { return true }, time.Now())
			if c.keepsVolumes {
				changes, err = PlanStackRemoval(s.View(), "shop", time.Now())
			}
			if err != nil {
				t.Fatal(err)
			}
			s.Apply(changes...)
			if slices.ContainsFunc(Resources(s.View(), "shop"), func(r Resource) bool { return r.Kind == state.KindSecret }) {
				t.Error("the secret is removed with the stack")
			}
			s.Apply(append(Forget(s.View(), s.View().Stack("shop")), state.Delete(state.KindService, s.View().ServiceByName("shop_db").ID))...)
			if c.before != nil {
				s.Apply(state.Delete(c.before.Kind(), c.before.Key()))
			}
			if c.after != nil {
				s.Put(c.after)
			}
			if expires := len(PlanExpiredSecrets(s.View(), "shop")) > 0; expires != c.expires {
				t.Errorf("expires: %t", expires)
			}
		})
	}
}
