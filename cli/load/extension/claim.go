package extension

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/cli/load/option"
)

// Volume holds the extensions of a top-level volume.
type Volume struct {
	Claim, Cluster volumespec.Claim
	Quiesce        *volumespec.Quiesce
	OnNodeLoss     string
	Shareable      bool
}

// Keys declares the extensions of a top-level volume.
func (v *Volume) Keys() []Key {
	return []Key{
		key("x-claim", "Make the volume a claim", Claim(&v.Claim)),
		key("x-quiesce", "Another place for x-claim.quiesce", quiesce(&v.Quiesce)),
		key("x-cluster-spec", "Docker's form of a claim", clusterSpec(&v.Cluster)),
		key("x-volume", "Options of a volume without a claim", mapping(
			onNodeLoss(&v.OnNodeLoss), key("shareable", "Allow two tasks to write at once", boolean(&v.Shareable)),
		)),
	}
}

// Labels returns x-volume as mount labels.
func (v *Volume) Labels() map[string]string {
	labels := map[string]string{}
	if v.OnNodeLoss != "" {
		labels[volumespec.LabelOnNodeLoss] = v.OnNodeLoss
	}
	if v.Shareable {
		labels[volumespec.LabelShareable] = "true"
	}
	return labels
}

// Claim declares the keys of x-claim.
func Claim(c *volumespec.Claim) Type {
	return mapping(
		key("size", "Space to reserve, in binary units such as 20G", size(&c.Size)),
		key("class", "Volume class", text(&c.Class)),
		key("access", "Access mode", access(&c.Access)),
		key("per", "One volume for the service, or one for each replica", choice(&c.Per, volumespec.PerService, volumespec.PerReplica)),
		key("owner", "Owner of a new volume's root directory, as UID or UID:GID", scalar("text", &c.Owner, option.Owner, nil)),
		onNodeLoss(&c.OnNodeLoss),
		key("on_scale_down", "What happens to the volume of a removed replica", choice(&c.OnScaleDown, volumespec.Keep, volumespec.Delete)),
		key("on_delete", "What happens to the claim when its last service is removed", choice(&c.OnDelete, volumespec.Keep, volumespec.Delete)),
		group(c), availability(c),
		key("snapshots", "Take snapshots on a schedule", optional(&c.Snapshots, func(s *volumespec.Schedule) Type {
			return periodic(&s.Every, key("keep", "Number of snapshots to keep", count(&s.Keep)),
				key("keep_daily", "Also keep the last snapshot of this many days", count(&s.KeepDaily)))
		})),
		key("standby", "Keep a copy on another node", optional(&c.Standby, func(s *volumespec.Standby) Type {
			return periodic(&s.Every, key("node", "Node for the copy", text(&s.Node)))
		})),
		key("failover", "When the volume's node is lost, promote the standby copy or fence that node", optional(&c.Failover, failover)),
		key("backup", "Back up to a stored repository on a schedule", optional(&c.Backup, backupPolicy)),
		key("quiesce", "Commands that make snapshots consistent", quiesce(&c.Quiesce)),
		key("topology", "Where a CSI driver creates the disk", topology(&c.Topology, segments)),
	)
}

func access(p *volumespec.Access) Type {
	t := scalar("word", p, volumespec.ParseAccess, nil)
	t.Words = oneOfWords(volumespec.SingleWriter, volumespec.SingleNode, volumespec.OneWriter, volumespec.Many, volumespec.ReadOnly).Words
	t.aliases = []string{"rwop", "RWOP", "rwo", "RWO", "rwx", "RWX", "rox", "ROX"}
	return t
}

func failover(f *volumespec.Failover) Type {
	long := func(d *time.Duration) Type { return scalar("duration", d, option.LongDuration, time.Duration.String) }
	return mapping(
		key("after", "How long tasks may run while their node cannot reach the leader", long(&f.After)),
		key("max_loss", "Longest period of writes that a failover may discard", long(&f.MaxLoss)),
	)
}

func onNodeLoss(p *string) Key {
	return key("on_node_loss", "What a task does when the volume's node is unavailable", choice(p, volumespec.Wait, volumespec.Empty))
}

func group(c *volumespec.Claim) Key {
	return key("group", "Group, for mounts with the source group:NAME", text(&c.Group))
}

func availability(c *volumespec.Claim) Key {
	return key("availability", "Whether tasks may use the volume", choice(&c.Availability, volumespec.Active, volumespec.Pause, volumespec.Drain))
}

// periodic is a mapping with a required, positive interval.
func periodic(every *time.Duration, others ...Key) Type {
	interval := scalar("duration", every, func(text string) (time.Duration, error) {
		d, err := option.LongDuration(text)
		if err == nil && d == 0 {
			err = errors.New("must be positive")
		}
		return d, err
	}, time.Duration.String)
	return mapping(slices.Insert(others, 0, key("every", "Interval", interval))...).then(func(m Value) {
		if !m.Get("every").IsSet() {
			m.Fail("every is required, such as every: 1h")
		}
	})
}

func quiesce(p **volumespec.Quiesce) Type {
	var pause string
	return optional(p, func(q *volumespec.Quiesce) Type {
		return mapping(
			key("pre", "Command to run in each writing container before a snapshot", command(&q.Pre)),
			key("post", "Command to run in each writing container after a snapshot", command(&q.Post)),
			key("timeout", "Time limit of each command", duration(&q.Timeout)),
			key("pause_timeout", "Longest time that a snapshot may pause containers", duration(&q.PauseTimeout)),
			key("pause", "Must be true: writers are always paused", choice(&pause, "true", "false")),
		)
	}).then(func(m Value) {
		if pause == "false" {
			m.Get("pause").Fail("a consistent snapshot always pauses the writers: remove it, and limit the pause with pause_timeout")
		}
		if !Says(m.raw) {
			*p = nil
		}
	})
}

func unsupported(name, instead string) Key {
	return key(name, "Not supported", Type{read: func(v Value) {
		if Says(v.raw) {
			v.Fail("not supported: %s", instead)
		}
	}})
}

// clusterSpec declares the extension that Docker's stacks use for cluster volumes.
func clusterSpec(c *volumespec.Claim) Type {
	var scope, sharing string
	var limit int64
	mode := mapping(
		key("scope", "Whether several nodes may mount it", choice(&scope, "single", "multi")),
		key("sharing", "Which tasks may use it at once", choice(&sharing, "none", "readonly", "onewriter", "all")),
		key("mount_volume", "Ignored", Type{}), key("block_volume", "Ignored", Type{}),
	).then(func(m Value) {
		for _, name := range []string{"mount_volume", "block_volume"} {
			if value := m.Get(name); m.has(name) && (name == "block_volume" || Says(value.raw)) {
				m.report.Note(value.keys, "ignored: the volume is mounted as a directory, and its class selects the file system")
			}
		}
		c.Access, _ = volumespec.DockerAccess(scope, sharing) // invalid words have been reported
	})
	capacity := mapping(
		key("required_bytes", "Space to reserve", size(&c.Size)), key("limit_bytes", "Used if required_bytes is absent", size(&limit)),
	).then(func(m Value) {
		if limit != 0 && limit < c.Size {
			m.Get("limit_bytes").Fail("must not be less than required_bytes")
		}
		c.Size = cmp.Or(c.Size, limit)
	})
	return mapping(
		group(c), key("access_mode", "Access mode", mode), key("capacity_range", "Size", capacity), availability(c),
		key("accessibility_requirements", "Where a CSI driver creates the disk", topology(&c.Topology, dockerSegments)),
		unsupported("secrets", "remove it, and give the volume's class a --secret"),
	)
}
