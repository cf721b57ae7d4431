package volume

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/controller/volume/disk"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// maxDiscovered bounds one update; the next poll continues.
	maxDiscovered = 500
	// Below both limits of free space, the trash is emptied early, oldest first.
	pressureBytes, pressurePercent = 1 << 30, 5
	// alertHysteresis is how many percent usage must fall below a level to clear its alert.
	alertHysteresis = 5
)

// survey is one node's answer about the volumes, as they were when it was asked.
type survey struct {
	nodeID    string
	volumes   []*state.PersistentVolume
	inventory volumerpc.Inventory
	seed      string // for new IDs
	restored  bool   // it is the node's first report since a restore
	// namesakes are the IDs of the newer nodes that had the same hostname when it was asked.
	namesakes []string
	askedAt   time.Time
}

// newSurvey returns the request for a node. It includes the volumes of an earlier node with
// the same hostname, because a host that leaves and joins again gets a new ID.
func newSurvey(v *state.View, n *state.Node, seed string) (*survey, volumerpc.InventoryRequest) {
	s := &survey{nodeID: n.ID, seed: seed, volumes: slices.Collect(v.VolumesOfNode(n.ID)), restored: v.Awaits(n.ID)}
	s.namesakes = newerNamesakes(v, n)
	s.askedAt = time.Now()
	for id := range v.VolumeNodeIDs() {
		if id == "" || !s.mayHaveBeen(v, id) {
			continue
		}
		for p := range v.VolumesOfNode(id) {
			if p.Location.Driver.Local() && p.Operation == "" && binding.Hostname(v, p) == n.Description.Hostname {
				s.volumes = append(s.volumes, p)
			}
		}
	}
	for p := range v.VolumesOfNode("") {
		if usedOn(v, p, n.ID, func(state.TaskVolume) bool { return true }) {
			s.volumes = append(s.volumes, p)
		}
	}
	var shared []volumespec.Storage
	if s.restored {
		shared = s.addShared(v, n)
	}
	return s, s.request(v, shared)
}

func (s *survey) request(v *state.View, shared []volumespec.Storage) volumerpc.InventoryRequest {
	request := volumerpc.InventoryRequest{
		Paths: []string{""}, Shared: shared, Copies: !v.HasReported(s.nodeID), Labels: map[string]volumerpc.Label{},
	}
	for _, p := range s.volumes {
		request.Locations = append(request.Locations, p.Location)
		hasData := p.Phase != volumespec.Pending || s.restored
		if hasData && !p.Location.Traits().Attachable {
			request.Labels[p.Location.ID] = binding.Label(v, p)
		}
		if len(binding.Competitors(v, p)) > 0 {
			request.Dated = append(request.Dated, p.Location.ID)
		}
		if p.Reserves() {
			request.Paths = append(request.Paths, p.Location.Path)
		}
	}
	for _, class := range v.VolumeClasses() {
		if class.Driver.Local() {
			request.Paths = append(request.Paths, class.Path)
		}
	}
	request.Paths = slices.Compact(slices.Sorted(slices.Values(request.Paths)))
	return request
}

func usedOn(v *state.View, p *state.PersistentVolume, nodeID string, match func(state.TaskVolume) bool) bool {
	for t := range v.TasksOfVolume(p.ID) {
		if t.NodeID == nodeID && slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return tv.VolumeID == p.ID && match(tv) }) {
			return true
		}
	}
	return false
}

// plan records the answer. A volume that changed since the request is left to the next poll.
func (s *survey) plan(v *state.View) (changes []state.Change) {
	if v.Node(s.nodeID) == nil {
		return nil
	}
	rejoined, victim := map[string]bool{}, s.underPressure()
	for _, p := range s.volumes {
		seen, ok := s.inventory.Locations[p.Location.ID]
		if changedSince(v, p) {
			continue
		}
		next := *p
		switch {
		case !ok && s.describes(p):
			next.Message = cmp.Or(s.inventory.Problems[p.Location.ID], p.Message)
		case !ok:
		case p.Location.Driver.Local() && p.Location.NodeID != s.nodeID:
			if s.isSameData(v, p, seen) && s.succeeds(v, p.Location.NodeID) {
				rejoined[p.Location.NodeID], next.Location.NodeID = true, s.nodeID
			}
		case p == victim && !v.AwaitsNodes(), isDisplaced(p, seen):
			next.Phase = volumespec.Deleting
		case !p.Live() || p.Inactive:
		case seen.SetAside:
			s.observeSetAside(v, &next, seen.Label)
		case isForgettable(v, p) && !seen.Exists && seen.Identity == "", s.isRemote(p):
			changes = append(changes, state.Delete(state.KindPersistentVolume, p.ID))
		default:
			s.observe(v, &next, seen)
		}
		changes = append(changes, putIfChanged(p, &next)...)
	}
	found := slices.Concat(s.recordFound(v), s.recordCopies(v), disk.PlanAdoption(v, s.nodeID, s.inventory.Disks))
	changes = slices.Concat(changes, s.rehomeSnapshots(v, rejoined), s.discover(v, found), found, s.recordNamesakes(v))
	if v.Awaits(s.nodeID) && (len(found) > 0 || !s.completesRestore(v)) || s.defersRejoin(v) {
		return changes
	}
	return slices.Concat(changes, s.planStorage(v), s.relieve(v))
}

// changedSince reports whether the record p was changed or deleted before the view.
func changedSince(v *state.View, p *state.PersistentVolume) bool {
	now := v.PersistentVolume(p.ID)
	return now == nil || now.Version != p.Version
}

// defersRejoin reports whether a node's first survey leaves a volume of its earlier ID to the
// next poll. It must not count as a report, or the scheduler would record the same data again.
func (s *survey) defersRejoin(v *state.View) bool {
	return !v.HasReported(s.nodeID) && slices.ContainsFunc(s.volumes, func(p *state.PersistentVolume) bool {
		return p.Location.Driver.Local() && p.Location.NodeID != s.nodeID && changedSince(v, p)
	})
}

func (s *survey) isSameData(v *state.View, p *state.PersistentVolume, seen volumerpc.Observation) bool {
	for o := range v.VolumesOfNode(s.nodeID) {
		if p.Location.Traits().Plain && !p.Inactive && !o.Inactive && o.Location.EngineName == p.Location.EngineName {
			return false // it has a record already, and deleting one of two would delete the data of both
		}
	}
	// A reinstalled host has the path of a registered directory, but not its data.
	return seen.Exists && !seen.Empty && s.mayHaveBeen(v, p.Location.NodeID) && (p.Inactive || !replaced(p, seen))
}

// isRemote reports whether a record was made for a volume that turns out to be on remote
// storage: a task was placed or adopted before its node had reported.
func (s *survey) isRemote(p *state.PersistentVolume) bool {
	l := p.Location
	return l.Traits().Plain && l.Identity == "" && !p.Claimed && p.Operation == "" && slices.Contains(s.inventory.Remote, l.EngineName)
}

func replaced(p *state.PersistentVolume, seen volumerpc.Observation) bool {
	return p.Location.Traits().Plain && p.Location.Identity != "" && seen.Identity != "" && seen.Identity != p.Location.Identity
}

// isForgettable reports whether a record only mirrors the engine's list.
func isForgettable(v *state.View, p *state.PersistentVolume) bool {
	for range v.VolumeSnapshots(p.ID) {
		return false
	}
	return p.Location.Traits().Plain && !p.Claimed && len(p.Slots) == 0 && p.Operation == "" && !v.VolumeHasTasks(p)
}

// describes reports whether the message of a volume comes from this node's inventory.
func (s *survey) describes(p *state.PersistentVolume) bool {
	return p.Phase == volumespec.Ready && nextAction(p) == "" && p.Location.NodeID == s.nodeID
}

func (s *survey) observe(v *state.View, p *state.PersistentVolume, seen volumerpc.Observation) {
	if seen.Used != nil {
		p.Alert = alertLevel(p.Alert, *seen.Used, cmp.Or(query.Deref(v.Disk(p.Location.ID)).Capacity, p.Location.Size))
	}
	if s.describes(p) {
		p.Message = ""
	}
	if !seen.WrittenAt.IsZero() && p.Phase == volumespec.Ready {
		p.Message = "last written at " + seen.WrittenAt.UTC().Format(time.RFC3339)
	}
	switch {
	case p.Phase == volumespec.Pending && p.Location.Traits().Attachable, v.Disk(p.Location.ID).IsExclusive(): // see package disk
	case p.Phase == volumespec.Pending:
		s.observePending(v, p, seen)
	case !p.Location.Driver.Local():
		// Missing data may be a missing mount on this node, so only its tasks fail.
		if p.Location.NodeID == s.nodeID && p.Operation == "" && v.FenceOf(p) == nil && s.released(v, p, seen) {
			*p = *binding.Released(p)
		}
	case p.Location.Traits().Plain && p.Location.External: // its data is elsewhere
	case replaced(p, seen) && !isForgettable(v, p):
		binding.MarkLost(p, state.VolumeReplaced)
	case !seen.Exists && seen.Identity == "":
		binding.MarkLost(p, state.VolumeMissing)
	case p.Phase == volumespec.Lost && p.Location.Traits().Plain && p.Location.Identity == "":
		binding.MarkLost(p, state.VolumeReplaced) // it vanished before its identity was recorded
	default:
		if p.Phase == volumespec.Lost {
			p.SetPhase(volumespec.Ready, "")
		}
		p.Location.Identity = seen.Identity
	}
}

func (s *survey) observePending(v *state.View, p *state.PersistentVolume, seen volumerpc.Observation) {
	isAbandoned := !seen.Exists && !v.VolumeHasTasks(p) && p.Operation == ""
	hasData := seen.InUse || seen.Exists && s.restored
	if isAbandoned {
		p.Location = volumespec.Location{}
		p.Hostname = ""
	} else if hasData {
		p.Phase = volumespec.Ready
	}
}

// released reports whether the node confirms that it no longer writes to shared storage.
func (s *survey) released(v *state.View, p *state.PersistentVolume, seen volumerpc.Observation) bool {
	if claim := v.ClaimOf(p); claim != nil && claim.Spec.Access == volumespec.OneWriter {
		readers := usedOn(v, p, s.nodeID, func(tv state.TaskVolume) bool { return tv.ReadOnly })
		return (!seen.InUse || readers) && !usedOn(v, p, s.nodeID, func(tv state.TaskVolume) bool { return !tv.ReadOnly })
	}
	return !seen.InUse && !usedOn(v, p, s.nodeID, func(state.TaskVolume) bool { return true })
}

func alertLevel(current int, used, size int64) int {
	if size == 0 {
		return 0
	}
	percent := float64(used) / float64(size) * 100
	for _, level := range []int{95, 80} {
		if percent >= float64(level) || current >= level && percent > float64(level-alertHysteresis) {
			return level
		}
	}
	return 0
}

// underPressure returns the trashed volume to delete early, or nil. Copies that are kept
// without a time limit may be the only one of recent writes, and never qualify.
func (s *survey) underPressure() (oldest *state.PersistentVolume) {
	for _, p := range s.volumes {
		space, known := s.inventory.Space[p.Location.Path]
		full := known && space.Free < min(pressureBytes, space.Capacity/100*pressurePercent)
		if p.Phase == volumespec.Deleting {
			return nil // see first what that frees
		}
		if !full || p.Phase != volumespec.Trashed || p.DeleteAt.IsZero() || !p.Location.Driver.Local() || p.Location.External {
			continue
		}
		if oldest == nil || p.DeleteAt.Before(oldest.DeleteAt) {
			oldest = p
		}
	}
	return oldest
}

func (s *survey) planStorage(v *state.View) []state.Change {
	next := &state.NodeStorage{NodeID: s.nodeID, Tools: s.inventory.Tools, Remote: s.inventory.Remote, Allocatable: map[string]int64{"": 0}}
	for path, space := range s.inventory.Space {
		next.Allocatable[path] = space.Free
	}
	for _, p := range s.volumes {
		seen := s.inventory.Locations[p.Location.ID]
		if _, known := next.Allocatable[p.Location.Path]; !known || !p.Reserves() || !seen.Exists {
			continue
		}
		if p.Location.Traits().Preallocated && !p.Growing {
			next.Allocatable[p.Location.Path] += p.Location.Size // preallocated
		} else if seen.Used != nil {
			next.Allocatable[p.Location.Path] += min(*seen.Used, p.Location.Size)
		}
	}
	s.recordSpace(next)
	next.Plugins = s.plugins(v)
	similar := func(a, b int64) bool { return max(a-b, b-a) <= max(a, b)/50 }
	old := v.NodeStorage(s.nodeID)
	if old != nil {
		next.Namesakes = old.Namesakes
	}
	if old != nil && slices.Equal(old.Tools, next.Tools) && slices.Equal(old.Remote, next.Remote) && slices.Equal(old.Full, next.Full) &&
		maps.EqualFunc(old.Allocatable, next.Allocatable, similar) && maps.EqualFunc(old.Capacity, next.Capacity, similar) &&
		state.SameJSON(old.Plugins, next.Plugins) {
		return nil
	}
	return []state.Change{state.Put(next)}
}

// pollPeriod keeps the leader below 20 polls a second in large clusters.
func pollPeriod(v *state.View) time.Duration {
	return max(10*time.Second, time.Duration(v.NodeCount())*50*time.Millisecond)
}
