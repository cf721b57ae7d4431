package csi

import (
	"context"
	"slices"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

// reportTimeout is the most that a role of a driver delays the node's inventory.
const reportTimeout = 5 * time.Second

// description is what a task of a driver says of itself. It does not change while the task runs.
type description struct {
	controller *volumespec.ControllerPlugin
	node       *volumespec.NodePlugin
	canStage   bool
	canGrow    bool
}

// Report describes the drivers that have a task on this node.
func (d *Drivers) Report(ctx context.Context) map[string]volumespec.PluginStatus {
	report := map[string]volumespec.PluginStatus{}
	for _, t := range d.cfg.Tasks() {
		driver := driverOf(t)
		if driver == nil || t.Status.State.Terminal() {
			continue
		}
		plugin := report[driver.Name]
		for _, role := range driver.Roles {
			d.reportRole(ctx, driver.Name, role, &plugin)
		}
		report[driver.Name] = plugin
	}
	return report
}

func (d *Drivers) reportRole(ctx context.Context, name string, role runspec.CSIRole, plugin *volumespec.PluginStatus) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var r volumerpc.DiskRequest
	r.Parameters.Plugin = name
	err := d.with(ctx, r, role, func(c client) error {
		if role == runspec.CSINode {
			plugin.Node = c.node
		} else {
			plugin.Controller = c.controller
		}
		return nil
	})
	if err != nil && role == runspec.CSINode {
		plugin.Error = err.Error()
	}
}

// describe also checks that the driver responds. It repeats only a call that needs no request to a cloud's API.
func (d *Drivers) describe(ctx context.Context, conn *grpc.ClientConn, t assignment.Task) (description, error) {
	plugin, err := spec.NewIdentityClient(conn).GetPluginCapabilities(ctx, &spec.GetPluginCapabilitiesRequest{})
	if status.Code(err) == codes.Unavailable {
		return description{}, apierr.Unavailable("service %s does not listen on %s; pass that endpoint in its command", t.ServiceName, runspec.CSIEndpoint)
	}
	d.mu.Lock()
	described, isKnown := d.descriptions[t.ID]
	d.mu.Unlock()
	if err != nil || isKnown {
		return described, err
	}
	if err := checkReady(ctx, conn, t.ServiceName); err != nil {
		return described, err
	}
	for _, role := range driverOf(t).Roles {
		add := described.addController
		if role == runspec.CSINode {
			add = described.addNode
		}
		if err := add(ctx, conn, plugin.GetCapabilities()); status.Code(err) == codes.Unimplemented {
			return described, apierr.Unavailable("service %s does not provide the role %s; correct its command or x-csi.roles", t.ServiceName, role)
		} else if err != nil {
			return described, err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.descriptions[t.ID] = described
	return described, nil
}

func checkReady(ctx context.Context, conn *grpc.ClientConn, service string) error {
	probe, err := spec.NewIdentityClient(conn).Probe(ctx, &spec.ProbeRequest{})
	if ready := probe.GetReady(); ready != nil && !ready.GetValue() {
		return apierr.Unavailable("service %s reports that it is not ready", service)
	}
	return err
}

func hasService(plugin []*spec.PluginCapability, service spec.PluginCapability_Service_Type) bool {
	return slices.ContainsFunc(plugin, func(c *spec.PluginCapability) bool { return c.GetService().GetType() == service })
}

func (d *description) addController(ctx context.Context, conn *grpc.ClientConn, plugin []*spec.PluginCapability) error {
	response, err := spec.NewControllerClient(conn).ControllerGetCapabilities(ctx, &spec.ControllerGetCapabilitiesRequest{})
	if err != nil {
		return err
	}
	has := func(rpc spec.ControllerServiceCapability_RPC_Type) bool {
		return slices.ContainsFunc(response.GetCapabilities(), func(c *spec.ControllerServiceCapability) bool { return c.GetRpc().GetType() == rpc })
	}
	expands := func(when spec.PluginCapability_VolumeExpansion_Type) bool {
		return slices.ContainsFunc(plugin, func(c *spec.PluginCapability) bool { return c.GetVolumeExpansion().GetType() == when })
	}
	d.controller = &volumespec.ControllerPlugin{
		CanCreate:      has(spec.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME),
		CanAttach:      has(spec.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME),
		CanList:        has(spec.ControllerServiceCapability_RPC_LIST_VOLUMES),
		CanExpand:      has(spec.ControllerServiceCapability_RPC_EXPAND_VOLUME),
		ExpandsOffline: expands(spec.PluginCapability_VolumeExpansion_OFFLINE) && !expands(spec.PluginCapability_VolumeExpansion_ONLINE),
		HasTopology:    hasService(plugin, spec.PluginCapability_Service_VOLUME_ACCESSIBILITY_CONSTRAINTS),
	}
	return nil
}

func (d *description) addNode(ctx context.Context, conn *grpc.ClientConn, plugin []*spec.PluginCapability) error {
	node := spec.NewNodeClient(conn)
	response, err := node.NodeGetCapabilities(ctx, &spec.NodeGetCapabilitiesRequest{})
	if err != nil {
		return err
	}
	info, err := node.NodeGetInfo(ctx, &spec.NodeGetInfoRequest{})
	if err != nil {
		return err
	}
	if info.GetNodeId() == "" { // a detach without one would apply to all nodes
		return apierr.Unavailable("the driver reports no node ID; pass it one, such as {{.Node.Hostname}} in a variable")
	}
	has := func(rpc spec.NodeServiceCapability_RPC_Type) bool {
		return slices.ContainsFunc(response.GetCapabilities(), func(c *spec.NodeServiceCapability) bool { return c.GetRpc().GetType() == rpc })
	}
	d.canStage = has(spec.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME)
	d.canGrow = has(spec.NodeServiceCapability_RPC_EXPAND_VOLUME)
	d.node = &volumespec.NodePlugin{
		Handle: info.GetNodeId(), Topology: info.GetAccessibleTopology().GetSegments(), MaxDisks: info.GetMaxVolumesPerNode(),
		Standalone: !hasService(plugin, spec.PluginCapability_Service_CONTROLLER_SERVICE),
	}
	return nil
}
