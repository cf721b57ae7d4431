// Package runspec is what docker run can say of a container and a service of
// Docker Swarm cannot: an extension of the service's spec that Docker's clients
// neither show nor lose.
//
// It is data only. Where Docker's API has a name for a field, that is its name
// here, in Go and in JSON.
package runspec

import (
	"github.com/docker/docker/api/types/blkiodev"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
)

// Spec is the extension. What it leaves out is the engine's default.
type Spec struct {
	// Pull says when the image is pulled: see the constants. Platform is
	// OS[/ARCH[/VARIANT]], the one of the image's that is pulled and run.
	Pull     string `json:",omitempty"`
	Platform string `json:",omitempty"`
	// ImageID is the id, sha256:…, of an image that was built and is in no registry.
	// Tasks run exactly that one; a node that lacks it gets it from one that has it.
	ImageID string `json:",omitempty"`

	Domainname   string   `json:",omitempty"`
	MacAddress   string   `json:",omitempty"`
	ExposedPorts []string `json:",omitempty"` // "80/tcp"

	// Ports are published on one address of the task's node. They are not in the
	// EndpointSpec, where a client or node that knows no addresses would publish
	// them on all of them.
	Ports []Port `json:",omitempty"`
	// Addresses are the static addresses of the service's only task.
	Addresses []Address `json:",omitempty"`

	Privileged      bool              `json:",omitempty"`
	SecurityOpt     []string          `json:",omitempty"` // systempaths=unconfined too, as docker run takes it
	PublishAllPorts bool              `json:",omitempty"`
	Runtime         string            `json:",omitempty"`
	Annotations     map[string]string `json:",omitempty"`
	StorageOpt      map[string]string `json:",omitempty"`
	Tmpfs           map[string]string `json:",omitempty"` // target: mount options
	ShmSize         int64             `json:",omitempty"` // bytes

	IpcMode      container.IpcMode      `json:",omitempty"`
	PidMode      container.PidMode      `json:",omitempty"`
	UTSMode      container.UTSMode      `json:",omitempty"`
	UsernsMode   container.UsernsMode   `json:",omitempty"`
	CgroupnsMode container.CgroupnsMode `json:",omitempty"`

	// PostStart run in the container, one after the other, before its task counts
	// as running; PreStop before it is told to stop.
	PostStart []Hook `json:",omitempty"`
	PreStop   []Hook `json:",omitempty"`

	Resources

	// Binds say what a node does when it lacks the source of a bind mount. Without an
	// entry, the task is rejected, as in Swarm.
	Binds []Bind `json:",omitempty"`

	// Features are those of the main container.
	Features
	Volumes []Volume `json:",omitempty"`
	FSGroup *FSGroup `json:",omitempty"`
	// MainName selects the main container in logs and exec, besides "main".
	MainName string `json:",omitempty"`
	// InitContainers run to completion, in order, before the other containers start.
	InitContainers []Container `json:",omitempty"`
	// Sidecars run in the main container's network namespace. The task fails if one fails.
	Sidecars []Container `json:",omitempty"`
	// Identity gives replicas stable identities: the task in slot N has the ordinal N-1
	// and the hostname Identity-ORDINAL, and no ordinal has two tasks at once.
	Identity string `json:",omitempty"`

	// StdinOnce closes the standard input of the container when the first attached client closes its own.
	StdinOnce bool `json:",omitempty"`
	// Pod selects the lifecycle of a Kubernetes pod. A container that exits after it has run stably is
	// restarted within its task, and a job completes only when its sidecars have, except those in
	// StartOrder. If there are sidecars, a pause container holds the network of the task.
	Pod bool `json:",omitempty"`
	// StartOrder names all init containers of a Pod, and the sidecars that start before the main container
	// and stop after it. The container after such a sidecar waits for its hooks and startup probe.
	StartOrder []string `json:",omitempty"`

	CSI *CSI `json:",omitempty"`
	// SelfImage has the node create SelfImageName before the task starts.
	SelfImage bool `json:",omitempty"`
}

// SelfImageName has the program of its node's daemon at SelfProgram, and that host's certificate authorities.
const (
	SelfImageName = "shoal-self:current"
	SelfProgram   = "/shoal"
)

// Bind provides the missing source of the bind mount at Target. It has no effect if the
// service has no such mount.
type Bind struct {
	Target string
	// Archive is the target of one of the service's secrets: a tar archive whose entry
	// [ArchiveRoot] is mounted in place of the source. The secret itself is not mounted.
	// If Archive is empty, the source is created as a directory.
	Archive string `json:",omitempty"`
}

// ArchiveRoot is the name of the file or directory in the archive of a [Bind].
const ArchiveRoot = "source"

// Hook is a command that is run in a container.
type Hook struct {
	Cmd        []string `json:",omitempty"`
	User       string   `json:",omitempty"` // "": the container's
	Privileged bool     `json:",omitempty"`
	WorkingDir string   `json:",omitempty"` // "": the container's
	Env        []string `json:",omitempty"` // NAME=VALUE, added to the container's
}

// When an image is pulled. Left out, it is as in Swarm: always asked for, and
// one that is there already serves when the registry does not.
const (
	PullAlways  = "always"  // a pull that fails ends the task
	PullMissing = "missing" // only if the image is not there
	PullNever   = "never"
)

// Resources are those of a container that its cgroup and devices give it.
type Resources struct {
	CgroupParent string `json:",omitempty"`

	CPUShares          int64  `json:"CpuShares,omitempty"`
	CPUPeriod          int64  `json:"CpuPeriod,omitempty"` // microseconds, as the next three
	CPUQuota           int64  `json:"CpuQuota,omitempty"`
	CPURealtimePeriod  int64  `json:"CpuRealtimePeriod,omitempty"`
	CPURealtimeRuntime int64  `json:"CpuRealtimeRuntime,omitempty"`
	CpusetCpus         string `json:",omitempty"`
	CpusetMems         string `json:",omitempty"`

	MemoryReservation int64  `json:",omitempty"` // bytes, as the next two
	MemorySwap        int64  `json:",omitempty"` // memory and swap together; -1: no limit
	KernelMemory      int64  `json:",omitempty"`
	MemorySwappiness  *int64 `json:",omitempty"` // 0 to 100
	OomKillDisable    bool   `json:",omitempty"`

	BlkioWeight          uint16                    `json:",omitempty"`
	BlkioWeightDevice    []blkiodev.WeightDevice   `json:",omitempty"`
	BlkioDeviceReadBps   []blkiodev.ThrottleDevice `json:",omitempty"`
	BlkioDeviceWriteBps  []blkiodev.ThrottleDevice `json:",omitempty"`
	BlkioDeviceReadIOps  []blkiodev.ThrottleDevice `json:",omitempty"`
	BlkioDeviceWriteIOps []blkiodev.ThrottleDevice `json:",omitempty"`

	Devices           []container.DeviceMapping `json:",omitempty"`
	DeviceCgroupRules []string                  `json:",omitempty"`
	DeviceRequests    []container.DeviceRequest `json:",omitempty"`
}

// OnHostNetwork reports whether tasks with these networks share the network namespace of their nodes.
func OnHostNetwork(networks []swarm.NetworkAttachmentConfig) bool {
	return len(networks) > 0 && networks[0].Target == "host" // it cannot be combined with another
}
