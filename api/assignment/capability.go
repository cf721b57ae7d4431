package assignment

import (
	"reflect"
	"sync"

	"shoal/api/runspec"
	"shoal/internal/jsonfield"
)

// CapabilityCustomDNS means that a task on a cluster network resolves external names
// through its own DNS servers. Workers without it use those of the host.
const CapabilityCustomDNS = "custom-dns"

// CapabilityLocalNetworks means that a task can join a LocalNetwork, and overlays
// or the routing mesh while it is on the engine's default bridge.
const CapabilityLocalNetworks = "local-networks"

// CapabilityEndpoints means that containers on the node can use the names and ports of
// Service.Endpoints.
const CapabilityEndpoints = "endpoints"

// CapabilityAssignedGPUs means that a container's device requests select the GPUs in
// Task.GenericResources. Earlier workers let the engine select the first ones.
const CapabilityAssignedGPUs = "assigned-gpus"

// CapabilityNetworkPolicy means that the node enforces Service.Policy, and serves OtherEndpoints, Hosts and session affinity.
const CapabilityNetworkPolicy = "network-policy"

// CapabilityTraffic means that the node balances connections and requests by Service.Traffic.
const CapabilityTraffic = "traffic"

// CapabilityBackupSets means that a verify command gets all volumes of a backup.
const CapabilityBackupSets = "backup-sets"

// CapabilityAuthPorts means that the node's proxy and its network policies know Service.AuthPorts.
const CapabilityAuthPorts = "auth-ports"

// CapabilityVolumeFiles means that the node reads single files of backups and snapshots.
const CapabilityVolumeFiles = "volume-files"

// CapabilityBuilds means that the node serves BuildPath.
const CapabilityBuilds = "builds"

// Capabilities returns what a worker of this version reports in Hello. A capability
// is a part of a task's spec that earlier workers silently ignore. Names are stored
// and compared across versions, so they never change.
func Capabilities() []string {
	names := []string{
		CapabilityCustomDNS, CapabilityReadOnlySocket, CapabilityLocalNetworks, CapabilityEndpoints, CapabilityAssignedGPUs,
		CapabilityTraffic,
		CapabilityNetworkPolicy, CapabilityRoutes, CapabilityPortCheck, CapabilityBackupSets,
		CapabilityTunnelPaths, CapabilityExtendedRoutes, CapabilityAuthPorts, CapabilityVolumeFiles, CapabilityBuilds,
	}
	for _, f := range gatedRunFields() {
		names = append(names, f.Path)
	}
	return names
}

// RunCapabilities returns the capabilities that run, which may be nil, requires.
func RunCapabilities(run *runspec.Spec) []string { return setPaths(gatedRunFields(), run) }

// gatedRunFields are the container options with a level tag. Each is a capability
// named after its JSON path, such as "Run.Probe".
//
//nolint:gochecknoglobals // immutable
var gatedRunFields = sync.OnceValue(gatedFields[runspec.Spec])

func gatedFields[T any]() (fields []jsonfield.Field) {
	for _, f := range jsonfield.List(reflect.TypeFor[T]()) {
		if f.Tag.Get("level") != "" {
			f.Path = "Run." + f.Path
			fields = append(fields, f)
		}
	}
	return fields
}

func setPaths(fields []jsonfield.Field, value any) (paths []string) {
	for _, f := range fields {
		if f.IsSet(value) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}
