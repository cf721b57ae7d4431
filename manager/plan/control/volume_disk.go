package control

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// DiskSecrets returns the pairs in the secret of a CSI class. The name may be empty.
func DiskSecrets(v *state.View, name string) (map[string]string, error) {
	secrets := map[string]string{}
	if name == "" {
		return secrets, nil
	}
	secret := v.SecretByName(name)
	if secret == nil {
		return nil, apierr.Invalid(`secret %.100s does not exist; create it from a file of NAME=VALUE lines with "shoal secret create"`, name)
	}
	pairs, err := volumerpc.ParseEnv(string(secret.Spec.Data), "secret "+name)
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		secrets[key] = value
	}
	return secrets, err
}

// checkDiskClass checks what a class says of CSI drivers and of other classes.
func checkDiskClass(v *state.View, spec volumespec.Class) error {
	if !spec.Traits().Attachable {
		return nil
	}
	if v.CSIService(spec.Plugin, runspec.CSINode) == nil {
		return apierr.Invalid("plugin: unknown CSI driver %.100q; first deploy a global service with that name and the role node in x-csi", spec.Plugin)
	}
	name := cmp.Or(spec.SnapshotClass, volumespec.DefaultClass)
	snapshots, exists := v.VolumeClass(name)
	if !exists || name == spec.Name || snapshots.Traits().Attachable || snapshots.Traits().Opaque {
		return apierr.Invalid(`snapshot class: %.100q is no class with the driver directory, xfs, shared or nfs; "shoal volume class ls" lists the classes`, name)
	}
	_, err := DiskSecrets(v, spec.Secret)
	return err
}

// CheckDetachFence fails unless a CSI driver can take a disk away from a node.
func CheckDetachFence(v *state.View, plugin string) error {
	controller := v.ControllerOf(plugin)
	service := v.CSIService(plugin, runspec.CSIController)
	switch {
	case service != nil && controller == nil:
		return apierr.Conflict(`the controller of CSI driver %s has not responded yet; see "shoal service logs %s"`, plugin, service.Spec.Name)
	case service == nil || !controller.CanAttach:
		return apierr.Invalid(`CSI driver %s has no controller that attaches disks, so detaching fences nothing; `+
			`use --fence run:SERVICE, or no fence and "shoal volume rebind --node-off"`, plugin)
	}
	return nil
}

// checkDiskAccess refuses an access mode for which a volume's disk was not created.
func checkDiskAccess(v *state.View, p *state.PersistentVolume, access volumespec.Access) error {
	d := v.Disk(p.Location.ID)
	if !d.IsExclusive() || p.Location.External || !access.IsMultiNode() {
		return nil
	}
	return apierr.At("Access", apierr.Conflict(`access: the disk of volume %s is for one node; copy it to a new claim with "shoal volume create --from"`,
		query.VolumeRef(v, p)))
}

func checkDiskAdoption(v *state.View, claim *state.VolumeClaim, p *state.PersistentVolume) error {
	if class, _ := v.VolumeClass(claim.Spec.Class); class.Plugin != p.Location.Plugin {
		return apierr.Conflict("volume %s already exists on a disk of CSI driver %s, but class %s uses %s; choose another class or name",
			query.VolumeRef(v, p), p.Location.Plugin, class.Name, class.Plugin)
	}
	return checkDiskAccess(v, p, claim.Spec.Access)
}

// checkDiskUpdate checks a claim's new spec against its disks.
func checkDiskUpdate(v *state.View, spec volumespec.Claim) error {
	requisite := query.Deref(spec.Topology).Requisite
	for _, p := range v.VolumesOfClaim(spec.Name) {
		if err := checkDiskAccess(v, p, spec.Access); err != nil {
			return err
		}
		d := query.Deref(v.Disk(p.Location.ID))
		isAllowed := len(d.Topology) == 0 || slices.ContainsFunc(d.Topology, func(s volumespec.Segments) bool { return s.Within(requisite) })
		if !isAllowed && d.Handle != "" && !state.SameJSON(spec.Topology, v.ClaimOf(p).Spec.Topology) {
			return apierr.At("Topology", apierr.Conflict(`topology: the disk of volume %s is in %s; copy it to a new claim with "shoal volume create --from"`,
				query.VolumeRef(v, p), d.Topology[0]))
		}
	}
	return nil
}

func checkExpansion(v *state.View, p *state.PersistentVolume, size int64) error {
	d := query.Deref(v.Disk(p.Location.ID))
	if d.Handle == "" || size <= d.Capacity {
		return nil
	}
	if controller := v.ControllerOf(p.Location.Plugin); controller == nil || controller.CanExpand {
		return nil
	}
	return apierr.At("Size", apierr.Conflict(`size: CSI driver %s cannot expand disks; copy volume %s to a larger claim with "shoal volume create --from"`,
		p.Location.Plugin, query.VolumeRef(v, p)))
}

// withdrawGrowth lowers the size of volumes whose driver has not given them more, so that a refused size can be corrected.
// It returns nil if any of them would have to shrink.
func withdrawGrowth(v *state.View, volumes []*state.PersistentVolume, size int64) (changes []state.Change) {
	for _, p := range volumes {
		d := query.Deref(v.Disk(p.Location.ID))
		isLarger := d.Handle != "" && d.Parameters.Size > size
		if !p.Location.Traits().Attachable || isLarger {
			return nil
		}
		next := *p
		next.Location.Size = size
		changes = append(changes, state.Put(&next))
	}
	return changes
}

// retryGrowth makes the refusals of a size count as those of an earlier one, so that the drivers are asked again at once.
func retryGrowth(v *state.View, volumes []*state.PersistentVolume) (changes []state.Change) {
	for _, p := range volumes {
		next := query.Deref(v.Disk(p.Location.ID))
		if next.ResizeError != "" && next.ResizeBytes != 0 {
			next.ResizeBytes = 0
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// PlanDiskRegister returns the records of an existing disk of a CSI class.
func PlanDiskRegister(v *state.View, id string, r volumespec.Register, found volumespec.Disk) (*state.PersistentVolume, *state.Disk, error) {
	class, _ := v.VolumeClass(r.Class)
	if !class.Traits().Attachable {
		return nil, nil, apierr.NotFound("CSI class", r.Class)
	}
	for d := range v.Disks() {
		if d.Parameters.Plugin == class.Plugin && d.Handle == found.Handle {
			owner := query.PresentDisk(v, d)
			return nil, nil, apierr.Conflict(`disk %s already belongs to the %s volume %s; use or undelete that one`, d.Handle, owner.Phase, owner.Volume)
		}
	}
	controller := v.ControllerOf(class.Plugin)
	isFileServer := controller != nil && !controller.CanAttach && len(class.Options) > 0
	if isFileServer && len(query.Deref(r.Disk).Context) == 0 {
		return nil, nil, apierr.Invalid("context is required: with only the options of class %s, its driver may mount the storage of all its volumes; "+
			"name this one, as with --context subdir=DIRECTORY for NFS", class.Name)
	}
	if len(found.Topology) == 0 {
		found.Topology = binding.Topologies(v, class.Plugin)
		if len(found.Topology) > 1 {
			return nil, nil, apierr.Invalid("topology is required, because the nodes are in several: pass --topology with one of %v", found.Topology)
		}
	}
	p := &state.PersistentVolume{ID: id, Name: r.Name, Phase: volumespec.Ready, Class: class.Name}
	p.Location = binding.NewLocation(binding.DeriveID(id), r.Name, "", class.Storage, r.Size)
	p.Location.External = true
	d := &state.Disk{
		LocationID: p.Location.ID, Disk: found, Name: r.Name, Epoch: v.Cluster().Era, Parameters: binding.DiskParameters(class, volumespec.DiskExclusive, r.Size),
	}
	return p, d, checkNameFree(v, p)
}

// mayBeMounted is false while the tasks of a volume wait for a disk that its driver has not created.
func mayBeMounted(v *state.View, p *state.PersistentVolume) bool {
	lacksDisk := p.Location.Traits().Attachable && query.Deref(v.Disk(p.Location.ID)).Handle == ""
	return v.VolumeHasTasks(p) && !lacksDisk
}

// abandonDeletion drops the records of a volume, which may be nil, if its driver fails to delete its disk.
func abandonDeletion(v *state.View, p *state.PersistentVolume) []state.Change {
	if p == nil || p.Phase != volumespec.Deleting || query.DiskError(v, p.Location) == "" {
		return nil
	}
	return []state.Change{state.Delete(state.KindDisk, p.Location.ID), state.Delete(state.KindPersistentVolume, p.ID)}
}
