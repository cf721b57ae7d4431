package csi

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"shoal/api/runspec"
	"shoal/core/volumerpc"
)

// failingNode is a node role that responds to unmounting with fixed codes, and its host.
type failingNode struct {
	Host
	spec.UnimplementedNodeServer
	unpublish, unstage codes.Code
	mounts             []string
}

func (n *failingNode) IsMountPoint(dir string) bool {
	return slices.Contains(n.mounts, filepath.Base(dir))
}

func (*failingNode) RemoveMountPoint(string) error { return nil }

func (*failingNode) NodeGetInfo(context.Context, *spec.NodeGetInfoRequest) (*spec.NodeGetInfoResponse, error) {
	return &spec.NodeGetInfoResponse{NodeId: "node"}, nil
}

func (*failingNode) NodeGetCapabilities(context.Context, *spec.NodeGetCapabilitiesRequest) (*spec.NodeGetCapabilitiesResponse, error) {
	stage := &spec.NodeServiceCapability_Rpc{Rpc: &spec.NodeServiceCapability_RPC{Type: spec.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME}}
	return &spec.NodeGetCapabilitiesResponse{Capabilities: []*spec.NodeServiceCapability{{Type: stage}}}, nil
}

func (n *failingNode) NodeUnpublishVolume(context.Context, *spec.NodeUnpublishVolumeRequest) (*spec.NodeUnpublishVolumeResponse, error) {
	return &spec.NodeUnpublishVolumeResponse{}, status.Error(n.unpublish, "cannot unpublish")
}

func (n *failingNode) NodeUnstageVolume(context.Context, *spec.NodeUnstageVolumeRequest) (*spec.NodeUnstageVolumeResponse, error) {
	return &spec.NodeUnstageVolumeResponse{}, status.Error(n.unstage, "cannot unstage")
}

func TestUnmountIgnoresErrorsOnlyWithoutAMount(t *testing.T) {
	for name, c := range map[string]struct {
		node *failingNode
		want string
	}{
		"nothing is mounted":   {&failingNode{unpublish: codes.Internal, unstage: codes.Internal}, ""},
		"it is only staged":    {&failingNode{unpublish: codes.Internal, mounts: []string{"stage"}}, ""},
		"it stays staged":      {&failingNode{unpublish: codes.Internal, unstage: codes.Internal, mounts: []string{"stage"}}, "cannot unstage (Internal)"},
		"it stays published":   {&failingNode{unpublish: codes.Internal, mounts: []string{"mount"}}, "cannot unpublish (Internal)"},
		"a mount is under way": {&failingNode{unstage: codes.Aborted}, "cannot unstage (Aborted)"},
		"a timeout":            {&failingNode{unpublish: codes.DeadlineExceeded}, "cannot unpublish (DeadlineExceeded)"},
	} {
		d := serve(t, forgetful{}, func(server *grpc.Server) { spec.RegisterNodeServer(server, c.node) }, runspec.CSINode)
		c.node.Host = d.cfg.Host
		d.cfg.Host = c.node
		var r volumerpc.DiskRequest
		r.Location.ID = "disk"
		r.Parameters.Plugin = "cloud"
		if err := os.MkdirAll(d.stagingPoint(r.Location), 0o700); err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := d.Unmount(t.Context(), r); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyAnInaccessibleMountHasFailed(t *testing.T) {
	var r volumerpc.DiskRequest
	d := serve(t, forgetful{}, func(*grpc.Server) {}, runspec.CSINode)
	if err := os.MkdirAll(d.MountPoint(r.Location), 0o700); err != nil || d.HasFailedMount(r.Location) {
		t.Fatalf("a directory or a missing one counts as failed: %v", err)
	}
	// Like the mount of a FUSE process that has ended, a link to itself exists and cannot be accessed.
	if err := os.Symlink("stage", d.stagingPoint(r.Location)); err != nil || !d.HasFailedMount(r.Location) {
		t.Errorf("an inaccessible one does not count as failed: %v", err)
	}
}
