package compose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/volumespec"
	"shoal/cli/compose/internal/keytable"
	"shoal/cli/option"
)

// The extensions of a top-level volume.
const (
	claimKey   = "x-claim"
	quiesceKey = "x-quiesce"
	clusterKey = "x-cluster-spec"
	plainKey   = "x-volume"
)

// volumeExtensions reads the extensions of all top-level volumes. It returns the claims,
// and records the mount labels of plain volumes.
func (c *converter) volumeExtensions() (claims []volumespec.Claim) {
	c.volumeLabels = map[string]map[string]string{}
	for _, key := range sortedKeys(c.p.Volumes) {
		v, p := c.p.Volumes[key], at("volumes", key)
		c.checkVolumeExtensions(p, v)
		if !hasClaim(v) {
			c.volumeLabels[key] = c.plainVolume(p.next(plainKey), v.Extensions[plainKey])
			continue
		}
		claim := c.claim(p, key, v)
		if slices.ContainsFunc(claims, func(o volumespec.Claim) bool { return o.Name == claim.Name }) {
			c.fail(p, "another claim has the same name, %s: rename one", claim.Name)
		}
		claims = append(claims, claim)
	}
	slices.SortFunc(claims, func(a, b volumespec.Claim) int { return cmp.Compare(a.Name, b.Name) })
	return claims
}

// externalVolumes returns the external volumes that services use. A name with a
// template differs between tasks, and cannot be checked before they exist.
func (c *converter) externalVolumes() []string {
	names := slices.Compact(slices.Sorted(slices.Values(c.external.Volumes)))
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "{{") })
}

func hasExtension(v types.VolumeConfig, name string) bool {
	_, ok := v.Extensions[name]
	return ok
}

func hasClaim(v types.VolumeConfig) bool {
	return hasExtension(v, claimKey) || hasExtension(v, clusterKey)
}

// checkVolumeExtensions refuses combinations in which a key would have no effect.
func (c *converter) checkVolumeExtensions(p path, v types.VolumeConfig) {
	known := []string{claimKey, quiesceKey, clusterKey, plainKey}
	for name := range v.Extensions {
		if i := slices.IndexFunc(known, func(k string) bool { return keytable.Distance(name, k) == 1 }); i >= 0 {
			c.note(p.next(name), "ignored; did you mean %q?", known[i])
		}
	}
	switch {
	case hasExtension(v, claimKey) && hasExtension(v, clusterKey):
		c.fail(p.next(clusterKey), "cannot be combined with x-claim: remove one")
	case hasClaim(v) && bool(v.External):
		c.fail(p.next("external"), "an external volume cannot declare a claim: remove one, or create the claim with 'shoal volume create'")
	case hasClaim(v) && len(v.DriverOpts) > 0:
		c.fail(p.next("driver_opts"), "cannot be combined with a claim: put the options in a class with 'shoal volume class create'")
	case hasExtension(v, claimKey) && v.Driver != "":
		c.fail(p.next("driver"), "cannot be combined with x-claim: remove it, and select the storage with x-claim.class")
	case hasClaim(v) && hasExtension(v, plainKey):
		c.fail(p.next(plainKey), "applies only to volumes without a claim: use x-claim.on_node_loss and x-claim.access")
	case hasClaim(v) && strings.Contains(v.Name, "{{"):
		c.fail(p.next("name"), "the name of a claim cannot be a template: use x-claim.per: replica")
	case !hasClaim(v) && hasExtension(v, quiesceKey):
		c.fail(p.next(quiesceKey), "requires a claim: add x-claim: {}")
	}
}

// plainVolume converts x-volume to mount labels.
func (c *converter) plainVolume(p path, value any) map[string]string {
	labels := map[string]string{}
	m := c.mapping(p, value, "on_node_loss", "shareable")
	if word := m.choice("on_node_loss", volumespec.Wait, volumespec.Empty); word != "" {
		labels[volumespec.LabelOnNodeLoss] = word
	}
	if m.choice("shareable", "true", "false") == "true" {
		labels[volumespec.LabelShareable] = "true"
	}
	return labels
}

func (c *converter) claim(p path, key string, v types.VolumeConfig) volumespec.Claim {
	var claim volumespec.Claim
	if hasExtension(v, clusterKey) {
		claim = c.clusterSpec(p.next(clusterKey), v.Extensions[clusterKey])
		claim.Class = v.Driver
	} else {
		claim = c.claimSpec(p.next(claimKey), v.Extensions[claimKey])
	}
	claim.Name, claim.Labels = c.scope(key, v.Name), c.labelled(v.Labels)
	if q := c.quiesce(p.next(quiesceKey), v.Extensions[quiesceKey]); q != nil {
		if claim.Quiesce != nil {
			c.fail(p.next(quiesceKey), "x-claim.quiesce is set too: remove one")
		}
		claim.Quiesce = q
	}
	return claim
}

func (c *converter) claimSpec(p path, value any) volumespec.Claim {
	m := c.mapping(p, value, "size", "class", "access", "per", "owner", "on_node_loss", "on_scale_down", "on_delete", "group", "availability", "snapshots", "standby", "quiesce")
	claim := volumespec.Claim{
		Size:         parsed(m, "size", option.VolumeSize),
		Class:        m.text("class"),
		Access:       parsed(m, "access", volumespec.ParseAccess),
		Per:          m.choice("per", volumespec.PerService, volumespec.PerReplica),
		Owner:        parsed(m, "owner", option.Owner),
		OnNodeLoss:   m.choice("on_node_loss", volumespec.Wait, volumespec.Empty),
		OnScaleDown:  m.choice("on_scale_down", volumespec.Keep, volumespec.Delete),
		OnDelete:     m.choice("on_delete", volumespec.Keep, volumespec.Delete),
		Group:        m.text("group"),
		Availability: m.choice("availability", volumespec.Active, volumespec.Pause, volumespec.Drain),
		Quiesce:      c.quiesce(p.next("quiesce"), m.values["quiesce"]),
	}
	if s := m.child("snapshots", "every", "keep", "keep_daily"); s.values != nil {
		claim.Snapshots = &volumespec.Schedule{Every: s.interval("every"), Keep: parsed(s, "keep", parseCount), KeepDaily: parsed(s, "keep_daily", parseCount)}
	}
	if s := m.child("standby", "every", "node"); s.values != nil {
		claim.Standby = &volumespec.Standby{Every: s.interval("every"), Node: s.text("node")}
	}
	return claim
}

func (c *converter) quiesce(p path, value any) *volumespec.Quiesce {
	m := c.mapping(p, value, "pre", "post", "timeout", "pause_timeout", "pause")
	if m.choice("pause", "true", "false") == "false" {
		c.fail(p.next("pause"), "a consistent snapshot always pauses the writers: remove it, and limit the pause with pause_timeout")
	}
	if len(m.values) == 0 {
		return nil
	}
	return &volumespec.Quiesce{
		Pre: m.command("pre"), Post: m.command("post"),
		Timeout: parsed(m, "timeout", option.LongDuration), PauseTimeout: parsed(m, "pause_timeout", option.LongDuration),
	}
}

// clusterSpec converts the extension that Docker's stacks use for cluster volumes.
func (c *converter) clusterSpec(p path, value any) volumespec.Claim {
	m := c.mapping(p, value, "group", "access_mode", "capacity_range", "availability", "accessibility_requirements", "secrets")
	if says(m.values["accessibility_requirements"]) {
		c.fail(p.next("accessibility_requirements"), "not supported: restrict the nodes with 'shoal volume class create --constraint'")
	}
	if says(m.values["secrets"]) {
		c.fail(p.next("secrets"), "not supported: only CSI plugins use them; remove it")
	}
	mode := m.child("access_mode", "scope", "sharing", "mount_volume", "block_volume")
	for _, key := range []string{"mount_volume", "block_volume"} {
		if value, ok := mode.values[key]; ok && (key == "block_volume" || says(value)) {
			c.note(mode.path.next(key), "ignored: the volume is mounted as a directory, and its class selects the file system")
		}
	}
	// choice has reported invalid words.
	access, _ := volumespec.DockerAccess(mode.choice("scope", "single", "multi"), mode.choice("sharing", "none", "readonly", "onewriter", "all"))
	capacity := m.child("capacity_range", "required_bytes", "limit_bytes")
	required, limit := parsed(capacity, "required_bytes", option.VolumeSize), parsed(capacity, "limit_bytes", option.VolumeSize)
	if limit != 0 && limit < required {
		c.fail(capacity.path.next("limit_bytes"), "must not be less than required_bytes")
	}
	return volumespec.Claim{
		Size: cmp.Or(required, limit), Access: access, Group: m.text("group"),
		Availability: m.choice("availability", volumespec.Active, volumespec.Pause, volumespec.Drain),
	}
}
