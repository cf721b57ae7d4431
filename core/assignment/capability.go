package assignment

import (
	"reflect"
	"slices"
	"sync"

	"shoal/api/runspec"
	"shoal/internal/jsonfield"
)

// Capabilities returns what a worker of this version reports in Hello. A capability
// is a part of a task's spec that earlier workers silently ignore. Names are stored
// and compared across versions, so they never change.
func Capabilities() []string {
	// A leader of 1.2.0 requires these.
	names := []string{
		"custom-dns", "read-only-socket", "local-networks", "endpoints", "assigned-gpus", "traffic", "network-policy",
		"routes", "port-check", "backup-sets", "tunnel-paths", "extended-routes", "auth-ports", "volume-files", newestReleased,
		"Run.Ports", "Run.Addresses", "Run.Binds", "Run.Probes", "Run.Env", "Run.Env.Capacity", "Run.ExpandArgs", "Run.Mounts",
		"Run.NonRoot", "Run.Volumes", "Run.FSGroup", "Run.MainName",
		"Run.InitContainers", "Run.InitContainers.Probes", "Run.InitContainers.Env", "Run.InitContainers.Env.Capacity",
		"Run.InitContainers.ExpandArgs", "Run.InitContainers.Mounts", "Run.InitContainers.NonRoot",
		"Run.Sidecars", "Run.Sidecars.Probes", "Run.Sidecars.Env", "Run.Sidecars.Env.Capacity",
		"Run.Sidecars.ExpandArgs", "Run.Sidecars.Mounts", "Run.Sidecars.NonRoot",
		"Run.Identity", "Run.StdinOnce", "Run.Pod", "Run.StartOrder", "Run.CSI", "Run.SelfImage",
	}
	names = append(names, CapabilityImplicitVolumes)
	for _, f := range gatedRunFields() {
		names = append(names, f.Path)
	}
	return names
}

// newestReleased is a capability that the last release has added.
const newestReleased = "builds"

// IsSupportedWorker reports whether capabilities are those of the last release or a later version.
func IsSupportedWorker(capabilities []string) bool {
	return slices.Contains(capabilities, newestReleased)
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
