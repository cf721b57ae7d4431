// Loopcsi is a CSI driver for tests. It behaves like a cloud's block storage: a disk is in one zone, is attached
// to one node at a time, and fails all I/O of a node from which it has been detached.
//
// Disks are XFS images in a directory that all instances share. The instances must also share a kernel, as the
// hosts of a lab do. Each serves both roles at $CSI_ENDPOINT, and needs mount, mkfs.xfs, xfs_growfs and mergerfs.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path"
	"strings"
	"sync"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type driver struct {
	csi.UnimplementedIdentityServer
	csi.UnimplementedControllerServer
	csi.UnimplementedNodeServer

	store    store
	node     string
	zones    map[string]string // by node
	maxDisks int64
	token    string
	revoke   bool

	mu sync.Mutex // serializes the calls to this instance only
}

func main() {
	d := &driver{zones: map[string]string{}}
	flag.StringVar(&d.store.dir, "dir", "/disks", "directory that all instances share")
	flag.StringVar(&d.node, "node", os.Getenv("NODE"), "ID of this node (default $NODE)")
	flag.Func("zone", "NODE=ZONE; other nodes are in zone "+defaultZone, d.addZone)
	flag.Int64Var(&d.maxDisks, "max-disks", 0, "how many disks a node can attach; 0 for no limit")
	flag.StringVar(&d.token, "token", "", "required value of the secret key token")
	flag.BoolVar(&d.revoke, "revoke", true, "fail a node's I/O after a detach; with false, detaching is no fence")
	flag.Parse()
	err := d.serve(strings.TrimPrefix(os.Getenv("CSI_ENDPOINT"), "unix://"))
	fmt.Fprintln(os.Stderr, "loopcsi:", err)
	os.Exit(1)
}

func (d *driver) addZone(pair string) error {
	node, zone, ok := strings.Cut(pair, "=")
	if !ok {
		return errors.New("want NODE=ZONE")
	}
	d.zones[node] = zone
	return nil
}

func (d *driver) zoneOf(node string) string { return cmp.Or(d.zones[node], defaultZone) }

func (d *driver) serve(socket string) error {
	if socket == "" {
		return errors.New("set CSI_ENDPOINT to unix://PATH")
	}
	if d.node == "" {
		return errors.New("set -node or NODE to the ID of this node")
	}
	if err := d.store.addNode(d.node); err != nil {
		return err
	}
	if err := ignoreMissing(os.Remove(socket)); err != nil {
		return err
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(d.injectFaults, d.serialize, d.authenticate))
	csi.RegisterIdentityServer(server, d)
	csi.RegisterControllerServer(server, d)
	csi.RegisterNodeServer(server, d)
	return server.Serve(listener)
}

// serialize handles one call at a time, and logs those that concern a disk.
func (d *driver) serialize(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	response, err := handle(ctx, request)
	if r, ok := request.(interface{ GetVolumeId() string }); ok {
		slog.Info("call", "method", path.Base(info.FullMethod), "disk", r.GetVolumeId(), "code", status.Code(err))
	}
	return response, err
}

// authenticate quotes a wrong token, as a careless driver would, so that tests can check that it is redacted.
func (d *driver) authenticate(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	r, hasSecrets := request.(interface{ GetSecrets() map[string]string })
	needsToken := hasSecrets && d.token != ""
	if needsToken && r.GetSecrets()["token"] != d.token {
		return nil, status.Errorf(codes.Unauthenticated, "invalid token %q", r.GetSecrets()["token"])
	}
	return handle(ctx, request)
}

func (*driver) GetPluginInfo(context.Context, *csi.GetPluginInfoRequest) (*csi.GetPluginInfoResponse, error) {
	return &csi.GetPluginInfoResponse{Name: "loop.example", VendorVersion: "1"}, nil
}

func (*driver) Probe(context.Context, *csi.ProbeRequest) (*csi.ProbeResponse, error) {
	return &csi.ProbeResponse{}, nil
}

func (*driver) GetPluginCapabilities(context.Context, *csi.GetPluginCapabilitiesRequest) (*csi.GetPluginCapabilitiesResponse, error) {
	controller := &csi.PluginCapability_Service{Type: csi.PluginCapability_Service_CONTROLLER_SERVICE}
	zones := &csi.PluginCapability_Service{Type: csi.PluginCapability_Service_VOLUME_ACCESSIBILITY_CONSTRAINTS}
	online := &csi.PluginCapability_VolumeExpansion{Type: csi.PluginCapability_VolumeExpansion_ONLINE}
	return &csi.GetPluginCapabilitiesResponse{Capabilities: []*csi.PluginCapability{
		{Type: &csi.PluginCapability_Service_{Service: controller}},
		{Type: &csi.PluginCapability_Service_{Service: zones}},
		{Type: &csi.PluginCapability_VolumeExpansion_{VolumeExpansion: online}},
	}}, nil
}

// run takes no context: like a cloud's operations, a call continues after its caller has given up.
func run(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, strings.TrimSpace(string(out)))
	}
	return nil
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
