package csi

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/containerd/errdefs"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
)

// forgetful is a controller that knows no node, and its host.
type forgetful struct {
	Host
	spec.UnimplementedIdentityServer
	spec.UnimplementedControllerServer
	listener *bufconn.Listener
	can      spec.ControllerServiceCapability_RPC_Type
}

func (f forgetful) DialDriver(ctx context.Context, _ string) (net.Conn, error) {
	return f.listener.DialContext(ctx)
}

func (forgetful) Probe(context.Context, *spec.ProbeRequest) (*spec.ProbeResponse, error) {
	return &spec.ProbeResponse{}, nil
}

func (forgetful) GetPluginCapabilities(context.Context, *spec.GetPluginCapabilitiesRequest) (*spec.GetPluginCapabilitiesResponse, error) {
	return &spec.GetPluginCapabilitiesResponse{}, nil
}

func (f forgetful) ControllerGetCapabilities(context.Context, *spec.ControllerGetCapabilitiesRequest) (*spec.ControllerGetCapabilitiesResponse, error) {
	kind := &spec.ControllerServiceCapability_Rpc{Rpc: &spec.ControllerServiceCapability_RPC{Type: f.can}}
	return &spec.ControllerGetCapabilitiesResponse{Capabilities: []*spec.ControllerServiceCapability{{Type: kind}}}, nil
}

func (forgetful) ControllerUnpublishVolume(_ context.Context, r *spec.ControllerUnpublishVolumeRequest) (*spec.ControllerUnpublishVolumeResponse, error) {
	return nil, status.Error(codes.NotFound, "no server for token "+r.GetSecrets()["token"])
}

func newDrivers(t *testing.T, can spec.ControllerServiceCapability_RPC_Type, roles ...runspec.CSIRole) *Drivers {
	driver := forgetful{can: can}
	return serve(t, driver, func(server *grpc.Server) { spec.RegisterControllerServer(server, driver) }, roles...)
}

// serve runs the driver cloud with the services that register adds.
func serve(t *testing.T, driver forgetful, register func(*grpc.Server), roles ...runspec.CSIRole) *Drivers {
	driver.listener = bufconn.Listen(1 << 16)
	server := grpc.NewServer()
	spec.RegisterIdentityServer(server, driver)
	register(server)
	go server.Serve(driver.listener)
	t.Cleanup(server.Stop)
	task := assignment.Task{ID: "task", ServiceName: "driver", Spec: &assignment.Spec{Run: &runspec.Spec{CSI: &runspec.CSI{Name: "cloud", Roles: roles}}}}
	task.Status.State = taskstate.Running
	return New(Config{Dir: t.TempDir(), Host: driver, Tasks: func() []assignment.Task { return []assignment.Task{task} }})
}

func TestDetach(t *testing.T) {
	const attaches = spec.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME
	const onlyCreates = spec.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME
	succeeds := func(err error) bool { return err == nil }
	for name, c := range map[string]struct {
		can     spec.ControllerServiceCapability_RPC_Type
		request volumerpc.DiskRequest
		want    func(error) bool
	}{
		"an unknown node is no fence":      {attaches, volumerpc.DiskRequest{}, errdefs.IsNotFound},
		"an unknown node that is off":      {attaches, volumerpc.DiskRequest{NodeOff: true}, succeeds},
		"a missing capability is no fence": {onlyCreates, volumerpc.DiskRequest{}, errdefs.IsNotImplemented},
		"nothing to do after an unmount":   {onlyCreates, volumerpc.DiskRequest{Unmounted: true}, succeeds},
		"a delayed call":                   {attaches, volumerpc.DiskRequest{NodeOff: true, Uptime: -time.Minute}, errdefs.IsUnavailable},
	} {
		c.request.Verb = volumerpc.DetachDisk
		c.request.Parameters.Plugin = "cloud"
		c.request.Secrets = map[string]string{"token": "correct-horse"}
		_, err := newDrivers(t, c.can, runspec.CSIController).Control(t.Context(), c.request)
		if !c.want(err) || err != nil && strings.Contains(err.Error(), "correct-horse") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRunningCallExcludesOnlyItsDiskAndNode(t *testing.T) {
	request := func(plugin, disk, node string) *volumerpc.DiskRequest {
		r := &volumerpc.DiskRequest{Verb: volumerpc.AttachDisk}
		r.Parameters.Plugin = plugin
		r.Location.ID = disk
		r.NodeHandle = node
		return r
	}
	for name, c := range map[string]struct {
		running   *volumerpc.DiskRequest
		isRefused bool
	}{
		"the same disk":         {request("cloud", "first", ""), true},
		"the same node":         {request("cloud", "second", "a"), true},
		"another disk and node": {request("cloud", "second", "b"), false},
		"a listing":             {request("cloud", "", ""), false},
		"another driver":        {request("other", "second", "a"), false},
	} {
		d := newDrivers(t, 0, runspec.CSIController)
		d.begin(c.running)
		if _, err := d.Control(t.Context(), *request("cloud", "first", "a")); errdefs.IsAborted(err) != c.isRefused {
			t.Errorf("%s: %v", name, err)
		}
		d.end(c.running)
		if _, err := d.Control(t.Context(), *request("cloud", "first", "a")); err != nil {
			t.Errorf("after %s: %v", name, err)
		}
	}
}

func TestReportNamesMissingRole(t *testing.T) {
	got := newDrivers(t, 0, runspec.CSINode).Report(t.Context())["cloud"]
	if got.Node != nil || !strings.Contains(got.Error, "service driver does not provide the role node") {
		t.Errorf("report: %+v", got)
	}
}
