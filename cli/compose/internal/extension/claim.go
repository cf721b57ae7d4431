package extension

import (
	"cmp"

	"shoal/api/volumespec"
	"shoal/cli/option"
)

// VolumeLabels converts x-volume to mount labels.
func VolumeLabels(v Value) map[string]string {
	labels := map[string]string{}
	m := v.Mapping("on_node_loss", "shareable")
	if word := m.Get("on_node_loss").Choice(volumespec.Wait, volumespec.Empty); word != "" {
		labels[volumespec.LabelOnNodeLoss] = word
	}
	if m.Get("shareable").Bool() {
		labels[volumespec.LabelShareable] = "true"
	}
	return labels
}

// Claim converts x-claim.
func Claim(v Value) volumespec.Claim {
	m := v.Mapping("size", "class", "access", "per", "owner", "on_node_loss", "on_scale_down", "on_delete", "group", "availability", "snapshots", "standby", "quiesce")
	claim := volumespec.Claim{
		Size:         parsed(m.Get("size"), option.VolumeSize),
		Class:        m.Get("class").Text(),
		Access:       parsed(m.Get("access"), volumespec.ParseAccess),
		Per:          m.Get("per").Choice(volumespec.PerService, volumespec.PerReplica),
		Owner:        parsed(m.Get("owner"), option.Owner),
		OnNodeLoss:   m.Get("on_node_loss").Choice(volumespec.Wait, volumespec.Empty),
		OnScaleDown:  m.Get("on_scale_down").Choice(volumespec.Keep, volumespec.Delete),
		OnDelete:     m.Get("on_delete").Choice(volumespec.Keep, volumespec.Delete),
		Group:        m.Get("group").Text(),
		Availability: m.Get("availability").Choice(volumespec.Active, volumespec.Pause, volumespec.Drain),
		Quiesce:      Quiesce(m.Get("quiesce")),
	}
	if s := m.Get("snapshots").Mapping("every", "keep", "keep_daily"); s.IsSet() {
		claim.Snapshots = &volumespec.Schedule{Every: s.interval("every"), Keep: s.Get("keep").count(), KeepDaily: s.Get("keep_daily").count()}
	}
	if s := m.Get("standby").Mapping("every", "node"); s.IsSet() {
		claim.Standby = &volumespec.Standby{Every: s.interval("every"), Node: s.Get("node").Text()}
	}
	return claim
}

// Quiesce converts x-quiesce.
func Quiesce(v Value) *volumespec.Quiesce {
	m := v.Mapping("pre", "post", "timeout", "pause_timeout", "pause")
	if m.Get("pause").Choice("true", "false") == "false" {
		m.Get("pause").Fail("a consistent snapshot always pauses the writers: remove it, and limit the pause with pause_timeout")
	}
	if !Says(m.raw) {
		return nil
	}
	return &volumespec.Quiesce{
		Pre: m.Get("pre").command(), Post: m.Get("post").command(),
		Timeout: m.Get("timeout").duration(), PauseTimeout: m.Get("pause_timeout").duration(),
	}
}

// ClusterSpec converts the extension that Docker's stacks use for cluster volumes.
func ClusterSpec(v Value) volumespec.Claim {
	m := v.Mapping("group", "access_mode", "capacity_range", "availability", "accessibility_requirements", "secrets")
	if r := m.Get("accessibility_requirements"); Says(r.raw) {
		r.Fail("not supported: restrict the nodes with 'shoal volume class create --constraint'")
	}
	if s := m.Get("secrets"); Says(s.raw) {
		s.Fail("not supported: only CSI plugins use them; remove it")
	}
	mode := m.Get("access_mode").Mapping("scope", "sharing", "mount_volume", "block_volume")
	for _, key := range []string{"mount_volume", "block_volume"} {
		if value := mode.Get(key); mode.has(key) && (key == "block_volume" || Says(value.raw)) {
			v.report.Note(value.keys, "ignored: the volume is mounted as a directory, and its class selects the file system")
		}
	}
	// Choice has reported invalid words.
	access, _ := volumespec.DockerAccess(mode.Get("scope").Choice("single", "multi"), mode.Get("sharing").Choice("none", "readonly", "onewriter", "all"))
	capacity := m.Get("capacity_range").Mapping("required_bytes", "limit_bytes")
	required, limit := parsed(capacity.Get("required_bytes"), option.VolumeSize), parsed(capacity.Get("limit_bytes"), option.VolumeSize)
	if limit != 0 && limit < required {
		capacity.Get("limit_bytes").Fail("must not be less than required_bytes")
	}
	return volumespec.Claim{
		Size: cmp.Or(required, limit), Access: access, Group: m.Get("group").Text(),
		Availability: m.Get("availability").Choice(volumespec.Active, volumespec.Pause, volumespec.Drain),
	}
}
