package model

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// driverFaults are behaviors of real drivers. They last until repair-driver.
type driverFaults struct {
	// The next hosts that are asked to attach a disk refuse all disks, until there are maxRefusing.
	maxRefusing int
	refusing    []string
	// The next attachment blocks until its deadline, and so do its repetitions.
	blocks  bool
	blocked attachment
	// noStaging also fails the unpublishing of a missing mount.
	noStaging bool
	// isFUSE applies to new mounts. They end with the driver's task, and check each directory from their root.
	isFUSE bool
}

type attachment struct{ disk, host string }

func driverFaultSetters() map[string]func(*driverFaults) {
	return map[string]func(*driverFaults){
		"refuse-one": func(f *driverFaults) { f.maxRefusing = 1 },
		"refuse-two": func(f *driverFaults) { f.maxRefusing = 2 },
		"refuse-all": func(f *driverFaults) { f.maxRefusing = 3 },
		"block":      func(f *driverFaults) { f.blocks = true },
		"no-staging": func(f *driverFaults) { f.noStaging = true },
		"fuse":       func(f *driverFaults) { f.isFUSE = true },
	}
}

func (c *cluster) breakDriver(args []string) {
	c.cloud.locked(func() { driverFaultSetters()[args[0]](&c.cloud.faults) })
}

func (c *cluster) repairDriver([]string) {
	c.cloud.locked(func() { c.cloud.faults = driverFaults{} })
}

// failAttachment returns the error of a fault, or nil. It unlocks the cloud while a call blocks.
func (d *cloudDriver) failAttachment(ctx context.Context, r *csi.ControllerPublishVolumeRequest) error {
	f := &d.faults
	wanted := attachment{r.GetVolumeId(), r.GetNodeId()}
	if f.blocks && f.blocked == (attachment{}) {
		f.blocked = wanted
	}
	if f.blocked == wanted {
		d.mu.Unlock()
		defer d.mu.Lock()
		<-ctx.Done()
		return status.FromContextError(ctx.Err()).Err()
	}
	if len(f.refusing) < f.maxRefusing && !slices.Contains(f.refusing, wanted.host) {
		f.refusing = append(f.refusing, wanted.host)
	}
	switch disk := d.disks[wanted.disk]; slices.Index(f.refusing, wanted.host) {
	case -1:
		return nil
	case 0:
		if disk.attachedTo == "" { // so the disk must be detached before another host can have it
			disk.attachedTo = wanted.host
		}
		return status.Error(codes.Internal, "the attachment has failed")
	default:
		return status.Error(codes.ResourceExhausted, "the server takes no more disks")
	}
}

// hasEnded reports whether a host has a FUSE mount of a disk whose process is gone.
func (c *cloud) hasEnded(disk *cloudDisk, host string) bool {
	_, isStaged := disk.staged[host]
	return isStaged && disk.servedBy[host] != "" && !c.hosts[host].isRunning(disk.servedBy[host])
}

// failIfEnded points a mount that has ended at a file that cannot be read. No file gives ENOTCONN, but
// the agent treats EIO alike.
func (c *cloud) failIfEnded(host, id, mountPoint string) {
	disk := c.disks[id]
	if disk == nil || !c.hasEnded(disk, host) {
		return
	}
	ended := filepath.Join(c.hosts[host].root, "ended-mount")
	file := filepath.Join(ended, "shoal-volume", "location")
	if _, err := os.Lstat(file); err != nil {
		c.must(errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.Symlink("/proc/self/mem", file)))
	}
	if target, _ := os.Readlink(mountPoint); target != ended {
		c.must(errors.Join(os.Remove(mountPoint), os.Symlink(ended, mountPoint)))
	}
}

// checkTraversal treats every task as one that is not root.
func (c *cloud) checkTraversal(id string) {
	if info, err := os.Stat(filepath.Join(c.dir, id, "shoal-volume")); err == nil && info.Mode()&0o001 == 0 {
		c.failf(usable, "only root can reach the data of disk %s through FUSE", id)
	}
}

// updateDriver may succeed only if no mount that it has ended is still in use.
func (c *cluster) updateDriver([]string) {
	if _, code := c.shoal("service update --quiet --force --update-monitor 1ms csi_driver"); code != 0 {
		return
	}
	c.cloud.locked(func() {
		for id, disk := range c.cloud.disks {
			for _, h := range c.workers {
				if h.settled() && c.cloud.hasEnded(disk, h.name) && len(h.engine.usersOf(id)) > 0 {
					c.failf(usable, "the update of the driver has succeeded, but a container on %s cannot write to disk %s", h.name, id)
				}
			}
		}
	})
}

func (c *cluster) expectRefusals(args []string) {
	c.cloud.locked(func() {
		if got := len(c.cloud.faults.refusing); fmt.Sprint(got) != args[0] {
			c.failf(expected, "%d hosts have refused a disk, not %s", got, args[0])
		}
	})
}
