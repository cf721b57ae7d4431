package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const driverStack = "/shoal/v1/stacks/shop"

func driverSpec(name string, roles ...runspec.CSIRole) api.ServiceSpec {
	s := api.ServiceSpec{ServiceSpec: webSpec(name, 1), Run: &runspec.Spec{}}
	statetest.Global(&s.ServiceSpec)
	if len(roles) > 0 {
		s.Run.CSI = &runspec.CSI{Name: "cloud", Roles: roles}
	}
	return s
}

func pruning(services ...api.ServiceSpec) stackspec.Deploy {
	return stackspec.Deploy{Spec: stackspec.Spec{Services: services}, Prune: true}
}

// expectRefusal expects success if want is empty.
func (h *harness) expectRefusal(method, path string, body any, want string) {
	h.Helper()
	status, text := h.call(method, path, body)
	isRefused := status >= http.StatusBadRequest
	if isRefused != (want != "") || !strings.Contains(text, want) {
		h.Errorf("%s %s: %d %s, want %q", method, path, status, text, want)
	}
}

func (h *harness) updatePath(name string) string {
	return fmt.Sprintf("/services/%s/update?version=%d", name, h.service(name).Version.Index)
}

// newDiskHarness has the volume data, whose disk is attached.
func newDiskHarness(t *testing.T) *harness {
	storage := volumespec.Storage{Driver: volumespec.CSI, Plugin: "cloud"}
	return newHarness(t, &state.Cluster{FeatureLevel: state.Level}, statetest.Secret("s1", "token", 0),
		&state.VolumeClass{Spec: volumespec.Class{Name: "cloud", Storage: storage, Secret: "token", Fence: "run:shop_fence"}},
		&state.VolumeClaim{ID: "c", Spec: volumespec.Claim{Name: "data", Class: "cloud", Failover: &volumespec.Failover{}}},
		&state.PersistentVolume{ID: "v", Name: "data", Claimed: true, Phase: volumespec.Ready, Location: volumespec.Location{ID: "l", Storage: storage}},
		&state.Disk{LocationID: "l", Parameters: volumespec.DiskParameters{Plugin: "cloud"}, Attachments: []state.DiskAttachment{{NodeID: "n1"}}},
	)
}

func TestDriverIsCheckedOnEveryPath(t *testing.T) {
	for want, change := range map[string]func(*api.ServiceSpec){
		"":                         func(*api.ServiceSpec) {},
		"Run.CSI.Name":             func(s *api.ServiceSpec) { s.Run.CSI.Name = ".." },
		"up to 63":                 func(s *api.ServiceSpec) { s.Run.CSI.Name = strings.Repeat("a", 64) },
		"lower-case":               func(s *api.ServiceSpec) { s.Run.CSI.Name = "a/b" },
		"controller, node or both": func(s *api.ServiceSpec) { s.Run.CSI.Roles = nil },
		"requires the mode global": func(s *api.ServiceSpec) { s.Mode = swarm.ServiceMode{} },
		"a job cannot":             func(s *api.ServiceSpec) { s.Mode = swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}} },
		"remove network bridge": func(s *api.ServiceSpec) {
			s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "bridge"}}
		},
		"other also has the role": func(s *api.ServiceSpec) { s.Run.CSI.Roles = []runspec.CSIRole{runspec.CSIController} },
	} {
		for _, name := range []string{"create", "update", "new stack", "redeploy", "release"} {
			t.Run(name+"/"+want, func(t *testing.T) {
				h := newDiskHarness(t)
				h.mustPost("/services/create", driverSpec("other", runspec.CSIController))
				next := driverSpec("shop_web", runspec.CSINode)
				change(&next)
				valid := driverSpec("shop_web")
				valid.Mode = next.Mode
				path, body := writePaths()[name](h, valid, next)
				h.expectRefusal("POST", path, body, want)
				isStored := want == "" && name != "release"
				if isStored && !runspec.OnHostNetwork(h.service("shop_web").Spec.TaskTemplate.Networks) {
					t.Error("the driver is not on the host network")
				}
			})
		}
	}
}

func TestDriverWithAttachedDisksStays(t *testing.T) {
	const want = "attached volumes (data)"
	h := newDiskHarness(t)
	driver := driverSpec("shop_csi", runspec.CSINode, runspec.CSIController)
	h.mustPost(driverStack, stackOf(driverSpec("shop_csi")))
	h.mustPost(driverStack, stackOf(driver))
	before := h.updatePath("shop_csi")
	h.mustPost(driverStack, stackOf(driver))
	if h.updatePath("shop_csi") != before {
		t.Error("an unchanged deploy has changed the driver")
	}
	user := api.ServiceSpec{ServiceSpec: webSpec("db", 1)}
	user.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "data", Target: "/data"}}
	h.mustPost("/services/create", user)

	h.expectRefusal("DELETE", "/services/shop_csi", nil, want)
	h.expectRefusal("POST", before, driverSpec("shop_csi", runspec.CSINode), want)
	h.expectRefusal("POST", before+"&rollback=previous", driver, want)
	h.expectRefusal("POST", driverStack, pruning(driverSpec("shop_other")), want)
	h.expectRefusal("POST", driverStack+"/rollback?to=1", nil, want)
	h.expectRefusal("DELETE", driverStack, nil, want)

	failed := *h.store.View().ServiceByName("shop_csi")
	failed.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateRollbackStarted}
	h.store.Apply(control.Rollbacks{}.UndoUpdate(h.store.View(), failed)...)
	if got := h.service("shop_csi").UpdateStatus; got.State != swarm.UpdateStatePaused || !strings.Contains(got.Message, want) {
		t.Errorf("after an automatic rollback: %+v", got)
	}
	h.mustPost(h.updatePath("shop_csi"), h.service("shop_csi").Spec) // Docker's clients keep the roles

	// Roles can move, and services can be renamed.
	h.mustPost(driverStack, stackOf(driverSpec("shop_a", runspec.CSIController), driverSpec("shop_csi", runspec.CSINode)))
	driver.Name = "shop_renamed"
	h.expectRefusal("POST", driverStack, stackOf(driver), "--prune")
	h.mustPost(driverStack, pruning(driver))

	h.store.Put(&state.Release{
		OwnsStack: true,
		Name:      "shop", History: []appspec.Revision{{Number: 1, Status: appspec.Deployed}}, Operation: appspec.Operation{FinishedAt: time.Now()},
	})
	h.expectRefusal("POST", "/shoal/v1/releases/shop/uninstall", appspec.Uninstall{}, want)

	h.expectRefusal("DELETE", "/services/db", nil, "")
	user.Name = "shop_db"
	h.mustPost(driverStack, stackOf(driver, user))
	h.expectRefusal("DELETE", driverStack, nil, "")
}

func TestFenceAndSecretOfAClassStay(t *testing.T) {
	const want = "shoal volume update --failover none data"
	h := newDiskHarness(t)
	h.mustPost(driverStack, stackOf(api.ServiceSpec{ServiceSpec: webSpec("shop_fence", 0)}))
	h.expectRefusal("DELETE", "/services/shop_fence", nil, want)
	h.expectRefusal("POST", driverStack, pruning(driverSpec("shop_other")), want)
	h.expectRefusal("DELETE", driverStack, nil, want)
	h.expectRefusal("DELETE", "/secrets/token", nil, "in use by volume class cloud")
	h.store.Put(&state.VolumeClaim{ID: "c", Spec: volumespec.Claim{Name: "data", Class: "cloud"}})
	h.expectRefusal("DELETE", "/services/shop_fence", nil, "")
}
