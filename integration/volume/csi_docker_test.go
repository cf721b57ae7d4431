//go:build docker

package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const (
	csiImage    = "lab/loopcsi:debian"
	createClass = "shoal volume class create --driver csi --plugin loop "
)

const csiManifests = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: cloud, accessModes: [ReadWriteOnce], resources: {requests: {storage: 320Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec:
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: app, image: "lab/loopcsi:debian", command: [sleep, 1d], volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`

// cloud is a cluster with the loop driver and its class "cloud". h1 and h2 are in zone a, and h3 is in zone b.
type cloud struct {
	*harness.Site
	user harness.User
}

func newCloud(t testing.TB) cloud {
	t.Helper()
	s := harness.FormSite(t, 3, 1, lab.HostConfig{Engine: "newest"})
	c := cloud{s, harness.User{Host: s.Host(1), Dir: t.TempDir()}}
	s.DeployLoopDriver(t, "-zone h3=b -token correct-token")
	c.run(t, "echo token=correct-token | shoal secret create token -")
	c.run(t, createClass+"--secret token --opt label=shoal --fs-type xfs --mount-opt noatime cloud")
	return c
}

func TestCSI(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.Parallel(t, harness.Scenarios{
		"Copies":            c.copies,
		"Trash":             c.trash,
		"FailedMount":       c.failedMount,
		"Register":          c.register,
		"WrongSecret":       c.wrongSecret,
		"Manifest":          c.manifest,
		"ClusterVolume":     c.clusterVolume,
		"RefusedAttachment": c.refusedAttachment,
		"RefusedResize":     c.refusedResize,
	})
	t.Run("StuckAttachment", c.stuckAttachment)
	t.Run("FUSE", c.fuse)
	t.Run("UnderWrites", c.underWrites)
	t.Run("FailedStaging", c.failedStaging) // removes the driver
}

func (c cloud) run(t testing.TB, script string, want ...string) string {
	t.Helper()
	return strings.TrimSpace(c.user.Expect(t, script, 0, want...))
}

// mount creates a service that has the volume of the same name at /data.
func (c cloud) mount(t testing.TB, name string, flags ...string) {
	t.Helper()
	c.run(t, fmt.Sprintf("shoal service create --quiet --no-resolve-image --stop-signal KILL --update-monitor 1ms --wait-timeout 2m "+
		"--name %s --mount type=cluster,source=%[1]s,target=/data %s %s sleep 1d", name, strings.Join(flags, " "), csiImage))
}

// diskOf returns the driver's ID of a volume's disk.
func (c cloud) diskOf(t testing.TB, volume string) string {
	t.Helper()
	return c.run(t, "shoal volume inspect --format '{{.Disk.Handle}}' "+volume)
}

// awaitDisk waits until the driver has a disk in a state, such as "free" or "attached-h2".
func (c cloud) awaitDisk(t testing.TB, disk, state string) {
	t.Helper()
	harness.WaitFor(t, disk+" to be "+state, func() (string, bool) {
		files, _ := os.ReadDir(filepath.Join(c.DiskDir(), disk))
		_, err := os.Stat(filepath.Join(c.DiskDir(), disk, state))
		return fmt.Sprint(files), err == nil
	})
}

// purge waits until neither the disk nor a loop device for it is left.
func (c cloud) purge(t testing.TB, volume string) {
	t.Helper()
	disk := c.diskOf(t, volume)
	c.run(t, "shoal volume rm --purge "+volume)
	harness.WaitFor(t, disk+" to be deleted", func() (string, bool) {
		left := c.run(t, "losetup --list && ls "+c.DiskDir())
		return left, !strings.Contains(left, disk)
	})
}

func (c cloud) copies(t *testing.T, _ *harness.Site) {
	const repository = ` --wait-timeout 2m --repo "$PWD/backups" --password-secret restic`
	write := func(text string) { c.run(t, "shoal exec notes sh -c 'echo "+text+" >/data/text'") }
	expect := func(text string) { c.run(t, "shoal exec notes cat /data/text", text) }
	createPassword(t, c.Host(1))
	c.run(t, "shoal volume create --class cloud --size 320M notes")
	c.mount(t, "notes")
	write("first")
	c.run(t, "shoal volume snapshot create --wait-timeout 2m notes before")
	write("second")
	c.run(t, "shoal volume backup notes"+repository)
	c.run(t, "shoal volume snapshot restore --wait-timeout 2m notes before 2>&1", "still billed")
	expect("first")
	c.run(t, "shoal volume restore notes"+repository)
	expect("second")

	write("third")
	c.run(t, "shoal service rm notes")
	for _, operation := range []string{"backup notes" + repository, "snapshot restore --wait-timeout 2m notes before", "restore notes" + repository} {
		c.awaitDisk(t, c.diskOf(t, "notes"), "free")
		c.run(t, "shoal volume "+operation)
	}
	c.mount(t, "notes")
	expect("third")
	c.run(t, "shoal service rm notes")
}

// failedMount has an update find the fault, which the periodic check would find a minute later.
func (c cloud) failedMount(t *testing.T, _ *harness.Site) {
	tiertest.FullOnly(t)
	c.run(t, "shoal volume create --class cloud --size 320M --topology-required zone=b broken && shoal volume update --topology-required none broken")
	c.mount(t, "broken", "--constraint node.hostname==h1")
	location := c.run(t, "shoal exec broken touch /data/kept && shoal volume inspect --format '{{.Location.ID}}' broken")
	c.run(t, "xfs_io -x -c 'shutdown -f' /run/shoal-csi/disks/loop/"+location+"/mount")
	c.user.Expect(t, "shoal exec broken touch /data/lost", 1, "Input/output error")
	c.run(t, "shoal service update --quiet --force --wait-timeout 2m broken")
	c.run(t, "shoal exec broken ls /data && shoal service rm broken", "kept")
}

func (c cloud) trash(t *testing.T, _ *harness.Site) {
	c.run(t, "shoal volume create --class cloud --size 320M photos")
	c.mount(t, "photos", "--constraint node.hostname==h1")
	disk := c.diskOf(t, "photos")
	c.run(t, "shoal exec photos touch /data/kept && shoal service rm photos && shoal volume rm photos")
	c.awaitDisk(t, disk, "free")
	c.run(t, "shoal volume ls --trash", "photos")
	c.run(t, "shoal volume undelete photos")
	c.mount(t, "photos", "--constraint node.hostname==h2")
	c.run(t, "shoal exec photos ls /data && shoal service rm photos", "kept")
	c.purge(t, "photos")
}

func (c cloud) register(t *testing.T, _ *harness.Site) {
	const disk = "disk-legacy"
	c.run(t, `set -e; mkdir legacy mnt; cd legacy; touch free; printf b >zone; truncate -s 320M image; mkfs.xfs -q image
		unshare --mount sh -ec 'mount image ../mnt; touch ../mnt/inherited; umount ../mnt'; mv ../legacy `+filepath.Join(c.DiskDir(), disk))
	c.run(t, "shoal volume class disks --all cloud", disk)
	c.run(t, "shoal volume register --class cloud --topology zone=b legacy "+disk)
	c.run(t, "shoal volume create --class cloud legacy")
	c.mount(t, "legacy")
	c.awaitDisk(t, disk, "attached-h3")
	c.run(t, "shoal exec legacy ls /data", "inherited")
	c.run(t, "shoal service rm legacy && shoal volume rm --purge legacy")
	harness.WaitFor(t, "the cluster to forget the disk", func() (string, bool) {
		disks, err := harness.Client(t, c.Host(1)).ListDisks(t.Context(), "cloud", true)
		for _, d := range disks {
			if d.Handle == disk {
				return fmt.Sprintf("%+v", d), d.Volume == "" && len(d.Attachments) == 0
			}
		}
		return fmt.Sprint("it is not listed: ", err), false
	})
	c.awaitDisk(t, disk, "free")
}

func (c cloud) wrongSecret(t *testing.T, _ *harness.Site) {
	tiertest.FullOnly(t)
	const token = "mistyped-token"
	c.run(t, "echo token="+token+" | shoal secret create wrong -")
	c.run(t, createClass+"--secret wrong denied && shoal volume create --class denied --size 320M denied")
	c.mount(t, "denied", "--detach")
	harness.AwaitOutput(t, c.Host(1), "why denied", "invalid token")
	reports := c.run(t, "shoal why denied; shoal problems; shoal volume inspect denied; shoal service ps --no-trunc denied; cat "+c.Dir()+"/h*/daemon.log")
	for line := range strings.Lines(reports) {
		if strings.Contains(line, token) {
			t.Errorf("the secret is disclosed: %s", line)
		}
	}
	c.run(t, "shoal service rm denied")
}

func (c cloud) manifest(t *testing.T, _ *harness.Site) {
	c.Deploy(t, "kube", csiManifests)
	c.run(t, "shoal exec kube_app grep ' /data ' /proc/mounts", "/dev/loop", "xfs", "noatime")
	c.run(t, "shoal stack rm kube")
}

// clusterVolume also checks that a disk is created in the required zone, and keeps its task there.
func (c cloud) clusterVolume(t *testing.T, _ *harness.Site) {
	docker := clusterDocker(c.Host(1))
	c.run(t, docker+"volume create --driver cloud --type mount --scope single --sharing all --required-bytes 320M --topology-required zone=b media")
	c.run(t, docker+"service create --detach --no-resolve-image --stop-signal KILL --name media --mount type=cluster,source=media,target=/data "+csiImage+" sleep 1d")
	c.Converged(t, c.Host(1), "media", 1)
	disk := c.diskOf(t, "media")
	c.awaitDisk(t, disk, "attached-h3")
	c.run(t, docker+"volume ls --cluster | grep media", "in use (1 node)")
	c.run(t, docker+"volume inspect media", disk, `"published"`, c.NodeID(t, c.Host(3)))

	c.run(t, docker+"service rm media")
	c.awaitDisk(t, disk, "free")
	c.mount(t, "media", "--detach --constraint node.hostname!=h3")
	harness.AwaitOutput(t, c.Host(1), "why media", "zone=b")
	c.run(t, docker+"service rm media")
}

// clusterDocker starts a docker command. The lab's engine may be older than the API version that introduced cluster volumes.
func clusterDocker(h *lab.Host) string {
	return fmt.Sprintf("DOCKER_API_VERSION=1.42 %s -H unix://%s ", harness.DockerBin(), h.ShoalSocket())
}
