package imageupdate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/api/volumespec"
	"shoal/internal/id"
	"shoal/manager/binding"
	"shoal/raftstore/state"
)

// snapshotPrefix begins the names of the snapshots before updates. A volume keeps the last one.
const snapshotPrefix = "image-update-"

// writtenVolumes returns those that a new version could change for good, which a rollback would not undo.
func writtenVolumes(v *state.View, services []*state.Service) (volumes []*state.PersistentVolume) {
	for p := range v.PersistentVolumes("") {
		writes := func(s *state.Service) bool {
			isReadOnly := func(m binding.Mount) bool { return m.Source == p.Name && m.ReadOnly }
			return binding.UsedBy(p, &s.Spec) && !slices.ContainsFunc(binding.Mounts(&s.Spec.TaskTemplate), isReadOnly)
		}
		if p.Live() && p.Location.ID != "" && slices.ContainsFunc(services, writes) {
			volumes = append(volumes, p)
		}
	}
	return volumes
}

func isTakingSnapshots(v *state.View, record *state.FollowedTag) bool {
	return slices.ContainsFunc(record.Snapshots, func(id string) bool {
		op := v.VolumeOperation(id)
		return op != nil && !op.Done
	})
}

// startSnapshots captures the volumes of each node at one instant.
func (s *step) startSnapshots(volumes []*state.PersistentVolume) ([]state.Change, error) {
	planner, err := s.volumes(s.view, id.New(), s.now)
	if err != nil {
		return nil, err
	}
	byNode := map[string][]string{}
	for _, p := range volumes {
		byNode[p.Location.NodeID] = append(byNode[p.Location.NodeID], p.ID)
	}
	name := snapshotPrefix + s.now.Format("20060102-150405")
	for _, nodeID := range slices.Sorted(maps.Keys(byNode)) {
		ids := byNode[nodeID]
		op, err := planner.Snapshot(ids[0], volumespec.CreateSnapshot{Name: name, With: ids[1:]})
		if err != nil {
			return nil, fmt.Errorf("snapshot before the update: %w", err)
		}
		s.record.Snapshots = append(s.record.Snapshots, op.ID)
	}
	return planner.Changes(), nil
}

// finishSnapshots removes those of earlier updates, if the new ones exist.
func (s *step) finishSnapshots() ([]state.Change, error) {
	planner, err := s.volumes(s.view, id.New(), s.now)
	if err != nil {
		return nil, err
	}
	for _, opID := range s.record.Snapshots {
		op := s.view.VolumeOperation(opID)
		if op == nil {
			return nil, fmt.Errorf("snapshot before the update: the result of operation %s is no longer stored", opID)
		}
		if op.Error != "" {
			return nil, fmt.Errorf("snapshot before the update: %s", op.Error)
		}
		for _, part := range op.Parts {
			for earlier := range s.view.VolumeSnapshots(part.VolumeID) {
				if strings.HasPrefix(earlier.Name, snapshotPrefix) && earlier.Name != op.Snapshot {
					_ = planner.RemoveSnapshot(part.VolumeID, earlier.Name) // one that is being read stays until the next update
				}
			}
		}
	}
	return planner.Changes(), nil
}
