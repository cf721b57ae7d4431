package compose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/volumespec"
	"shoal/cli/load/extension"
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
		var given extension.Volume
		extension.Read(given.Keys(), c.value(p, map[string]any(v.Extensions)))
		if !hasClaim(v) {
			c.volumeLabels[key] = given.Labels()
			continue
		}
		claim := c.claim(p, key, v, given)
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

func (c *converter) claim(p path, key string, v types.VolumeConfig, given extension.Volume) volumespec.Claim {
	claim := given.Claim
	if hasExtension(v, clusterKey) {
		claim = given.Cluster
		claim.Class = v.Driver
	}
	claim.Name, claim.Labels = c.scope(key, v.Name), c.labelled(v.Labels)
	if q := given.Quiesce; q != nil {
		if claim.Quiesce != nil {
			c.fail(p.next(quiesceKey), "x-claim.quiesce is set too: remove one")
		}
		claim.Quiesce = q
	}
	return claim
}
