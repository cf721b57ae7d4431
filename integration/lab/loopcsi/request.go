package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	zoneKey     = "zone"
	defaultZone = "a"
	// labelKey is the only parameter of a class: the label of the file system.
	labelKey = "label"
	// metadataPrefix starts the parameters that an orchestrator adds.
	metadataPrefix = "csi.storage.k8s.io/"
	claimKey       = metadataPrefix + "pvc/name"
	// fsType is not ext4, whose online expansion needs CAP_SYS_RESOURCE. Many CI machines lack that.
	fsType = "xfs"
	// minBytes is the smallest size that mkfs.xfs accepts.
	minBytes = 300 << 20
)

func required[T comparable](field string, value T) error {
	var zero T
	if value == zero {
		return status.Errorf(codes.InvalidArgument, "%s is required", field)
	}
	return nil
}

func checkCapabilities(capabilities ...*csi.VolumeCapability) error {
	for _, c := range capabilities {
		if err := required("volume_capability.mount", c.GetMount()); err != nil {
			return err
		}
		if mode := c.GetAccessMode().GetMode(); mode != csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER {
			return status.Errorf(codes.InvalidArgument, "access mode %s is not supported; use SINGLE_NODE_WRITER", mode)
		}
		if name := cmp.Or(c.GetMount().GetFsType(), fsType); name != fsType {
			return status.Errorf(codes.InvalidArgument, "fs_type %s is not supported; use %s", name, fsType)
		}
	}
	return required("volume_capabilities", len(capabilities))
}

func checkParameters(parameters map[string]string) error {
	for key := range parameters {
		if key != labelKey && !strings.HasPrefix(key, metadataPrefix) {
			return status.Errorf(codes.InvalidArgument, "unknown parameter %q; the only one is %s", key, labelKey)
		}
	}
	return nil
}

// sizeFor returns the smallest size in a range that is at least atLeast.
func sizeFor(r *csi.CapacityRange, atLeast int64) (int64, error) {
	size := max(r.GetRequiredBytes(), atLeast)
	if size > cmp.Or(r.GetLimitBytes(), size) {
		return 0, status.Errorf(codes.OutOfRange, "limit_bytes must be at least %d", size)
	}
	return size, nil
}

func zoneFor(r *csi.TopologyRequirement) string {
	candidates := slices.Concat(r.GetPreferred(), r.GetRequisite(), []*csi.Topology{topology(defaultZone)})
	return candidates[0].GetSegments()[zoneKey]
}

func topology(zone string) *csi.Topology {
	return &csi.Topology{Segments: map[string]string{zoneKey: zone}}
}
