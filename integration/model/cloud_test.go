package model

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"shoal/worker/engine"
)

// cloud has disks, which are directories of the file server. A mount is a symbolic link to one.
type cloud struct {
	*report
	dir string

	mu    sync.Mutex
	disks map[string]*cloudDisk // by location ID
	hosts map[string]*dockerd
	// pending has the disks with a call in progress, which refuse others.
	pending map[string]bool
	// wasRestored excuses calls that are based on outdated records.
	wasRestored    bool
	isDetachBroken bool
	interruption   interruption
	faults         driverFaults
}

type cloudDisk struct {
	size, fileSystemSize int64
	attachedTo           string
	// staged has the hosts with a mount. It is false for one that is stale.
	staged map[string]bool
	// servedBy has the driver's container for each host with a FUSE mount.
	servedBy map[string]string
}

// cloudDriver is the program of the driver's tasks on one host. It fails the run if calls are out of order.
type cloudDriver struct {
	csi.UnimplementedIdentityServer
	csi.UnimplementedControllerServer
	csi.UnimplementedNodeServer
	*cloud
	host string
}

func (c *cloud) serve(d *dockerd) (stop func()) {
	driver := &cloudDriver{cloud: c, host: d.host}
	server := grpc.NewServer(grpc.UnaryInterceptor(driver.intercept))
	csi.RegisterIdentityServer(server, driver)
	csi.RegisterControllerServer(server, driver)
	csi.RegisterNodeServer(server, driver)
	c.hosts[d.host] = d
	d.driver = bufconn.Listen(1 << 16)
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(d.driver) })
	return func() {
		server.Stop()
		serving.Wait()
	}
}

func (c *cloud) locked(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

// diskOf returns the disk that a request names, or "".
func diskOf(request any) string {
	switch r := request.(type) {
	case *csi.CreateVolumeRequest:
		return strings.TrimPrefix(r.GetName(), "shoal-")
	case interface{ GetVolumeId() string }:
		return r.GetVolumeId()
	}
	return ""
}

func (d *cloudDriver) intercept(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (response any, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	id := diskOf(request)
	method := path.Base(info.FullMethod)
	switch {
	case id == "":
		return handler(ctx, request)
	case d.pending[id]:
		return nil, status.Error(codes.Aborted, "another call is in progress")
	case d.disks[id] == nil && method != "CreateVolume" && method != "DeleteVolume":
		return nil, status.Error(codes.NotFound, "no such disk")
	}
	d.pending[id] = true
	defer delete(d.pending, id)
	execute := func() {
		response, err = handler(ctx, request)
		d.logf("%s on %s: %v: %v", method, d.host, request, err)
	}
	if d.interrupt(method, id, execute) {
		return nil, status.Error(codes.Unavailable, "connection lost")
	}
	execute()
	return response, err
}

func (*cloudDriver) Probe(context.Context, *csi.ProbeRequest) (*csi.ProbeResponse, error) {
	return &csi.ProbeResponse{}, nil
}

func (*cloudDriver) GetPluginCapabilities(context.Context, *csi.GetPluginCapabilitiesRequest) (*csi.GetPluginCapabilitiesResponse, error) {
	service := &csi.PluginCapability_Service{Type: csi.PluginCapability_Service_CONTROLLER_SERVICE}
	return &csi.GetPluginCapabilitiesResponse{Capabilities: []*csi.PluginCapability{{Type: &csi.PluginCapability_Service_{Service: service}}}}, nil
}

func (*cloudDriver) ControllerGetCapabilities(context.Context, *csi.ControllerGetCapabilitiesRequest) (*csi.ControllerGetCapabilitiesResponse, error) {
	response := &csi.ControllerGetCapabilitiesResponse{}
	for _, rpc := range []csi.ControllerServiceCapability_RPC_Type{
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME, csi.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME,
		csi.ControllerServiceCapability_RPC_EXPAND_VOLUME, csi.ControllerServiceCapability_RPC_LIST_VOLUMES,
	} {
		kind := &csi.ControllerServiceCapability_Rpc{Rpc: &csi.ControllerServiceCapability_RPC{Type: rpc}}
		response.Capabilities = append(response.Capabilities, &csi.ControllerServiceCapability{Type: kind})
	}
	return response, nil
}

func (*cloudDriver) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	response := &csi.NodeGetCapabilitiesResponse{}
	for _, rpc := range []csi.NodeServiceCapability_RPC_Type{csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME, csi.NodeServiceCapability_RPC_EXPAND_VOLUME} {
		kind := &csi.NodeServiceCapability_Rpc{Rpc: &csi.NodeServiceCapability_RPC{Type: rpc}}
		response.Capabilities = append(response.Capabilities, &csi.NodeServiceCapability{Type: kind})
	}
	return response, nil
}

func (d *cloudDriver) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: d.host}, nil
}

func (d *cloudDriver) ListVolumes(context.Context, *csi.ListVolumesRequest) (*csi.ListVolumesResponse, error) {
	response := &csi.ListVolumesResponse{}
	for id := range d.disks {
		response.Entries = append(response.Entries, &csi.ListVolumesResponse_Entry{Volume: &csi.Volume{VolumeId: id}})
	}
	return response, nil
}

func (d *cloudDriver) CreateVolume(_ context.Context, r *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	id := diskOf(r)
	size := r.GetCapacityRange().GetRequiredBytes()
	d.disks[id] = cmp.Or(d.disks[id], &cloudDisk{size: size, fileSystemSize: size, staged: map[string]bool{}, servedBy: map[string]string{}})
	if d.disks[id].size < size {
		return nil, status.Error(codes.AlreadyExists, "the disk has another size")
	}
	return &csi.CreateVolumeResponse{Volume: &csi.Volume{VolumeId: id, CapacityBytes: d.disks[id].size}}, os.MkdirAll(filepath.Join(d.dir, id), 0o755)
}

// errAttached is a fault of the caller, unless it cannot know better.
func (c *cloud) errAttached(id string) error {
	if !c.wasRestored {
		c.failf(callOrder, "disk %s is attached to %s, and the call needs it detached", id, c.disks[id].attachedTo)
	}
	return status.Error(codes.FailedPrecondition, "attached to another server")
}

func (d *cloudDriver) DeleteVolume(_ context.Context, r *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	if disk := d.disks[r.GetVolumeId()]; disk != nil && disk.attachedTo != "" {
		return nil, d.errAttached(r.GetVolumeId())
	}
	delete(d.disks, r.GetVolumeId())
	return &csi.DeleteVolumeResponse{}, os.RemoveAll(filepath.Join(d.dir, r.GetVolumeId()))
}

func (d *cloudDriver) ControllerPublishVolume(ctx context.Context, r *csi.ControllerPublishVolumeRequest) (*csi.ControllerPublishVolumeResponse, error) {
	if err := d.failAttachment(ctx, r); err != nil {
		return nil, err
	}
	disk := d.disks[r.GetVolumeId()]
	disk.attachedTo = cmp.Or(disk.attachedTo, r.GetNodeId())
	if disk.attachedTo != r.GetNodeId() {
		return nil, d.errAttached(r.GetVolumeId())
	}
	return &csi.ControllerPublishVolumeResponse{PublishContext: map[string]string{"host": r.GetNodeId()}}, nil
}

func (d *cloudDriver) ControllerUnpublishVolume(_ context.Context, r *csi.ControllerUnpublishVolumeRequest) (*csi.ControllerUnpublishVolumeResponse, error) {
	disk := d.disks[r.GetVolumeId()]
	host := r.GetNodeId()
	isClean := r.GetReason() == csi.ControllerUnpublishVolumeRequest_NODE_CLEANUP_SUCCEEDED
	switch {
	case host == "", isClean && disk.staged[host]:
		d.failf(callOrder, "disk %s is detached from %q, which has not unmounted it", r.GetVolumeId(), host)
	case d.isDetachBroken && !isClean:
		return nil, status.Error(codes.Internal, "the server is locked")
	case disk.attachedTo == host:
		disk.attachedTo = ""
		if disk.staged[host] {
			disk.staged[host] = false
		}
		for _, id := range d.hosts[host].usersOf(r.GetVolumeId()) { // their writes fail
			d.hosts[host].Kill(id, 1, false)
		}
	}
	return &csi.ControllerUnpublishVolumeResponse{}, nil
}

func (d *cloudDriver) ControllerExpandVolume(_ context.Context, r *csi.ControllerExpandVolumeRequest) (*csi.ControllerExpandVolumeResponse, error) {
	disk := d.disks[r.GetVolumeId()]
	disk.size = max(disk.size, r.GetCapacityRange().GetRequiredBytes())
	return &csi.ControllerExpandVolumeResponse{CapacityBytes: disk.size, NodeExpansionRequired: true}, nil
}

func (d *cloudDriver) NodeExpandVolume(_ context.Context, r *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	disk := d.disks[r.GetVolumeId()]
	if !disk.staged[d.host] {
		return nil, status.Error(codes.NotFound, "not mounted")
	}
	disk.fileSystemSize = disk.size
	return &csi.NodeExpandVolumeResponse{}, nil
}

// NodeStageVolume keeps a stale mount, as real drivers do.
func (d *cloudDriver) NodeStageVolume(_ context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	disk := d.disks[r.GetVolumeId()]
	if disk.attachedTo != d.host || r.GetPublishContext()["host"] != d.host {
		return nil, status.Error(codes.Internal, "no such device")
	}
	if d.faults.noStaging {
		return nil, status.Error(codes.Internal, "the mount has failed")
	}
	if _, isStaged := disk.staged[d.host]; !isStaged {
		disk.staged[d.host] = true
		delete(disk.servedBy, d.host)
		if drivers := d.hosts[d.host].drivers(); d.faults.isFUSE && len(drivers) > 0 {
			disk.servedBy[d.host] = drivers[0]
		}
	}
	return &csi.NodeStageVolumeResponse{}, nil
}

func (d *cloudDriver) NodePublishVolume(_ context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	if _, isStaged := d.disks[r.GetVolumeId()].staged[d.host]; !isStaged {
		return nil, status.Error(codes.FailedPrecondition, "not staged")
	}
	os.Remove(r.GetTargetPath())
	return &csi.NodePublishVolumeResponse{}, os.Symlink(filepath.Join(d.dir, r.GetVolumeId()), r.GetTargetPath())
}

func (d *cloudDriver) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	if len(d.hosts[d.host].usersOf(r.GetVolumeId())) > 0 {
		d.failf(callOrder, "disk %s is unmounted on %s while a container writes to it", r.GetVolumeId(), d.host)
	}
	if err := os.Remove(r.GetTargetPath()); err != nil && d.faults.noStaging {
		return nil, status.Error(codes.Internal, "no mount point specified")
	}
	return &csi.NodeUnpublishVolumeResponse{}, nil
}

func (d *cloudDriver) NodeUnstageVolume(_ context.Context, r *csi.NodeUnstageVolumeRequest) (*csi.NodeUnstageVolumeResponse, error) {
	delete(d.disks[r.GetVolumeId()].staged, d.host)
	return &csi.NodeUnstageVolumeResponse{}, nil
}

// unmount removes a host's mount of the disks whose ID has a prefix.
func (c *cloud) unmount(host, prefix string) {
	c.locked(func() {
		for id, disk := range c.disks {
			if strings.HasPrefix(id, prefix) {
				delete(disk.staged, host)
			}
		}
	})
}

// usersOf returns the running containers that have a disk.
func (d *dockerd) usersOf(disk string) (ids []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, w := range d.writers {
		if strings.Contains(w.file.Name(), disk) && w.running() {
			ids = append(ids, id)
		}
	}
	return ids
}

func (d *dockerd) DialDriver(ctx context.Context, socket string) (net.Conn, error) {
	taskID := filepath.Base(filepath.Dir(socket))
	for _, c := range d.Containers() {
		if strings.HasSuffix(c.Name, taskID) && c.State == engine.Running && d.driver != nil {
			return d.driver.DialContext(ctx)
		}
	}
	return nil, syscall.ECONNREFUSED
}

func (*dockerd) ShareMounts(dir string) error { return os.MkdirAll(dir, 0o700) }

func (d *dockerd) IsMountPoint(dir string) bool {
	if _, err := os.Readlink(dir); err != nil {
		return false
	}
	d.cloud.locked(func() { d.cloud.failIfEnded(d.host, filepath.Base(filepath.Dir(dir)), dir) })
	return true
}

func (d *dockerd) RemoveMountPoint(dir string) error {
	if filepath.Base(dir) == "stage" {
		d.cloud.unmount(d.host, filepath.Base(filepath.Dir(dir)))
	}
	if err := os.Remove(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
