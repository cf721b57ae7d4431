package model

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
)

// A workload is a service with one volume. Scripts refer to both by the workload's name.
type workload struct {
	volume   string // the volume's compose definition
	replicas int    // more than one requires a volume per replica
	job      bool
	ordinals bool   // the replicas have stable identities
	mount    string // the disk that holds the volume
	// database selects databaseImage, and gives the workload no protection at all. A user may scale it by mistake.
	database bool
	// implicit replaces the named volume: anonymous, or the path of a host directory.
	implicit string
	// onScaleDown and onDelete repeat the claim's policies that discard data.
	onScaleDown, onDelete bool
}

const anonymous = "anonymous"

func workloads() map[string]workload {
	return map[string]workload{
		"db":     {volume: "x-claim: {standby: {every: 1m}}", replicas: 1},
		"ha":     {volume: failoverClaim, replicas: 1, ordinals: true},
		"nas":    {volume: fencedClaim, replicas: 1, ordinals: true},
		"cloud":  {volume: detachedClaim, replicas: 1, ordinals: true},
		"vol":    {volume: "x-claim: {class: cloud}", replicas: 1},
		"shard":  {volume: "x-claim: {class: cloud, per: replica, on_scale_down: delete}", replicas: 2, onScaleDown: true},
		"plain":  {replicas: 1, mount: dataRoot},
		"kv":     {volume: "x-claim: {per: replica, on_scale_down: delete}", replicas: 2, onScaleDown: true},
		"pg":     {volume: "x-claim: {per: replica, on_scale_down: delete}", replicas: 2, onScaleDown: true, ordinals: true},
		"web":    {volume: "x-claim: {per: replica}", replicas: 3},
		"tmp":    {volume: "x-claim: {on_delete: delete, access: single-writer}", replicas: 1, onDelete: true},
		"job":    {replicas: 1, job: true},
		"disk":   {volume: "x-claim: {class: disk, per: replica}", replicas: 2, mount: classPath},
		"sql":    {replicas: 1, database: true},
		"anon":   {replicas: 1, database: true, implicit: anonymous},
		"dir":    {replicas: 1, database: true, implicit: "/dir"},
		"photos": {volume: "x-claim: {}", replicas: 1, mount: registeredPath},
	}
}

func (w workload) isScalable() bool { return w.replicas > 1 || w.database }

func (w workload) hasStandby() bool { return strings.Contains(w.volume, "standby") }

func (w workload) hasFailover() bool { return w.volume == failoverClaim || w.hasFence() }

func (w workload) hasFence() bool { return w.volume == fencedClaim || w.volume == detachedClaim }

func (w workload) hasDisk() bool { return strings.Contains(w.volume, "class: cloud") }

// workloadOf returns the workload of a service, volume or dataset, such as kv for app_kv-1.2.
func workloadOf(name string) string {
	name = strings.TrimPrefix(name, "app_")
	return name[:strings.IndexAny(name+".", "-.")]
}

// datasetOf returns NAME, or NAME.SLOT for the volume of a replica.
func datasetOf(v volumespec.Volume) string {
	name, replica, _ := strings.Cut(fullName(v), ".")
	slot, err := strconv.Atoi(replica)
	if err != nil {
		return name
	}
	if workloads()[workloadOf(name)].ordinals {
		slot++
	}
	return fmt.Sprint(name, ".", slot)
}

// fullName returns NAME or NAME.REPLICA. A volume that has lost its claim has the replica in its name.
func fullName(v volumespec.Volume) string { return strings.TrimSuffix(v.Name+"."+v.Replica, ".") }

// entry is a workload in the compose file. Each edit but that of replicas counts up.
type entry struct{ replicas, serviceName, volumeName, version int }

// stackFile is the compose file of the stack app, by workload.
type stackFile map[string]entry

// edits are the changes that a deploy can make to a workload. Each adds it if it is absent.
func edits() []string {
	return []string{"add", "update", "rename", "rename-volume", "shrink", "grow", "drop"}
}

func (f stackFile) with(edit, name string) stackFile {
	w := workloads()[name]
	e, ok := f[name]
	if !ok {
		e.replicas = w.replicas
	}
	switch {
	case edit == "update":
		e.version++
	case edit == "rename":
		e.serviceName++
	case edit == "rename-volume":
		e.volumeName++
	case edit == "shrink":
		e.replicas = max(e.replicas-1, 1)
	case edit == "grow" && w.isScalable():
		e.replicas++
	}
	next := maps.Clone(f)
	next[name] = e
	if edit == "drop" {
		delete(next, name)
	}
	return next
}

func numbered(name string, n int) string { return strings.TrimSuffix(fmt.Sprint(name, "-", n), "-0") }

// render returns the file. Its service "check" has no volume, and fails the deploy unless it is healthy.
// The other containers ignore SIGTERM, so they write until their grace period is over.
func (f stackFile) render(healthy bool) string {
	health := `{test: [CMD, ok], interval: 1s}`
	if !healthy {
		health = `{test: [CMD, fail], interval: 12s}`
	}
	services := fmt.Sprintf("services:\n  check: {image: %s, network_mode: none, healthcheck: %s}\n", image, health)
	volumes := "volumes:\n  unused: {}\n"
	for _, name := range slices.Sorted(maps.Keys(f)) {
		w, e := workloads()[name], f[name]
		volume := numbered(name, e.volumeName)
		mount, dataset := w.storage(numbered(name, e.serviceName), volume)
		variables := fmt.Sprintf(`VERSION=%d, "DATASET=%s"`, e.version, dataset)
		deploy := fmt.Sprint("replicas: ", e.replicas)
		if w.ordinals {
			deploy += ", x-identity: stable"
		}
		if w.job {
			variables, deploy = variables+", JOB=1", `mode: replicated-job, x-schedule: "@yearly"`
		}
		services += fmt.Sprintf(`  %s:
    image: %s
    command: ignore
    network_mode: none
    stop_grace_period: 4s
    environment: [%s]
    volumes: [%s]
    deploy: {%s}
`, numbered(name, e.serviceName), w.image(), variables, mount, deploy)
		volumes += fmt.Sprintf("  %s: {%s}\n", volume, w.volume)
	}
	return services + volumes
}

func (w workload) image() string {
	if w.database {
		return databaseImage
	}
	return image
}

// storage returns the mount of a workload, and the name of the volume that shoal lists for it.
func (w workload) storage(service, volume string) (mount, dataset string) {
	switch {
	case w.implicit == anonymous:
		return "", "app_" + service + "-{{.Task.Slot}}-data"
	case w.implicit != "":
		return "{type: bind, source: " + w.implicit + ", target: /data, bind: {create_host_path: true}}", binding.DirectoryName(w.implicit)
	case w.replicas > 1:
		return volume + ":/data", "app_" + volume + ".{{.Task.Slot}}"
	}
	return volume + ":/data", "app_" + volume
}
