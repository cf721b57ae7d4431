package volumespec

// Driver selects how a volume is stored.
type Driver string

// The drivers.
const (
	Docker    Driver = "docker"    // a plain named volume of the engine; not for classes
	Host      Driver = "host"      // a directory of the user that bind mounts use in place; not for classes
	Directory Driver = "directory" // a directory on one node
	XFS       Driver = "xfs"       // a loop file on one node, which enforces the size
	Shared    Driver = "shared"    // a directory that all eligible nodes have mounted
	NFS       Driver = "nfs"       // a directory of an export that shoal mounts
	Plugin    Driver = "plugin"    // a Docker volume plugin
	CSI       Driver = "csi"       // a disk of a Container Storage Interface driver
)

// Traits are the properties of a driver that decisions depend on.
type Traits struct {
	Local        bool // the data is on the disk of one node
	Plain        bool // the engine holds the data under the volume's name, so only Location.Identity identifies it
	Preallocated bool // it occupies and enforces its size, and the node has to grow it
	Opaque       bool // shoal has no access to the data, and cannot copy, label or find it
	Registrable  bool // an existing directory can be registered as a volume
	HostMounted  bool // the operator mounts the storage on every node, and may fail to
	Attachable   bool // it is a disk that a node can reach only while the leader has it attached
}

// Traits returns the traits of a driver. An unknown driver has none.
func (d Driver) Traits() Traits {
	switch d {
	case Docker:
		return Traits{Local: true, Plain: true}
	case Host:
		return Traits{Local: true}
	case Directory:
		return Traits{Local: true, Registrable: true}
	case XFS:
		return Traits{Local: true, Preallocated: true}
	case Shared:
		return Traits{Registrable: true, HostMounted: true}
	case Plugin:
		return Traits{Opaque: true}
	case CSI:
		return Traits{Attachable: true}
	case NFS:
	}
	return Traits{}
}

// Local reports whether the data is on the disk of one node.
func (d Driver) Local() bool { return d.Traits().Local }

// Traits returns the traits of the driver.
func (s Storage) Traits() Traits { return s.Driver.Traits() }
