// Package labelcheck finds labels that are meant for shoal, but have no effect under their name or in their place.
package labelcheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/internal/text/spelling"
)

// Place is the kind of object that has a set of labels.
type Place int

// The places. No label is read in Other.
const (
	Other Place = iota
	Service
	Container
	Volume
	Claim // the annotations of a Kubernetes claim
)

const (
	prefix        = "shoal."
	traefikPrefix = "traefik.http."
)

// homes lists the labels that users can set, without their prefix.
func homes() map[string]Place {
	return map[string]Place{
		"route": Service, "autoscale": Service, "schedule": Service, "canary": Service, "blue-green": Service, "public-ports": Service,
		"docker-socket": Container, "logs.keep": Container, "volume.on-node-loss": Volume, "volume.shareable": Volume, "volume.backup": Volume,
		"volume.deploy-snapshot": Volume, "backup": Claim, "snapshots": Claim, "standby": Claim, "failover": Claim, "quiesce": Claim,
	}
}

// Home describes a place in one input format.
type Home struct {
	Name   string            // completes "move it to"
	Labels map[string]string // already there, so that their copies elsewhere are harmless
}

// Format has the places that an input format offers.
type Format map[Place]Home

// Finding is a label without effect. Advice never contains its value.
type Finding struct{ Key, Advice string }

// Check returns the findings for the labels of a place, sorted by key. All misplaced labels of Traefik share one.
func (f Format) Check(at Place, labels map[string]string) (findings []Finding) {
	reportedTraefik := false
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		advice := f.advise(at, key)
		if advice == "" {
			continue
		}
		if strings.HasPrefix(key, traefikPrefix) {
			if reportedTraefik {
				continue
			}
			reportedTraefik = true
			advice += ", with all of Traefik's labels"
		}
		findings = append(findings, Finding{key, advice})
	}
	return findings
}

func (f Format) advise(at Place, key string) string {
	want, place := intended(key)
	home, offered := f[place]
	_, isCopy := home.Labels[key]
	switch {
	case want == "" && isUnknown(key):
		return "shoal has no such label; it reads " + prefix + strings.Join(slices.Sorted(maps.Keys(homes())), ", "+prefix)
	case want == "", at == Container && want == key && strings.HasPrefix(key, traefikPrefix): // managers read those too
		return ""
	case at == Container && (key == prefix+"volume.on-node-loss" || key == prefix+"volume.shareable" || key == prefix+"volume.backup"): // defaults for its volumes
		return ""
	case !offered && want == prefix+"backup" && at == Volume:
		return "use the key backup in the x-claim of a volume, or the label shoal.volume.backup=false to leave it out of backups"
	case at == Container && key == prefix+"volume.deploy-snapshot": // for all its volumes
		return ""
	case !offered && place == Claim:
		return "use the key " + strings.TrimPrefix(want, prefix) + " in the x-claim of a volume"
	case !offered:
		return want + " is not available in this format"
	case want != key && place == at:
		return fmt.Sprintf("did you mean %q?", want)
	case want != key:
		return fmt.Sprintf("did you mean %q in %s?", want, home.Name)
	case place != at && !isCopy:
		return "move it to " + home.Name
	}
	return ""
}

// intended returns the label that key is or resembles, and its place. It returns "" for an unrelated label.
func intended(key string) (string, Place) {
	lower := strings.ToLower(key)
	if strings.HasPrefix(lower, traefikPrefix+"router.") {
		return traefikPrefix + "routers" + key[len(traefikPrefix+"router"):], Service
	}
	if strings.HasPrefix(lower, traefikPrefix) || strings.HasPrefix(key, prefix+"route.") {
		return key, Service
	}
	vendor, name := split(lower)
	if strings.HasPrefix(name, "http.") && spelling.Resembles(vendor, "traefik") {
		return "traefik." + name, Service
	}
	if vendor != "x" && !spelling.Resembles(vendor, "shoal") {
		return "", Other
	}
	if first, rest, named := strings.Cut(name, "."); named && spelling.Resembles(first, "route") {
		return prefix + "route." + rest, Service
	}
	known := resembled(name)
	if known == "" {
		return "", Other
	}
	return prefix + known, homes()[known]
}

// resembled returns the label that name resembles, or "". "volume." may be missing or extra, and decides between two that match.
func resembled(name string) (best string) {
	word, isOfVolume := strings.CutPrefix(name, "volume.")
	for _, known := range slices.Sorted(maps.Keys(homes())) {
		knownWord, isKnownOfVolume := strings.CutPrefix(known, "volume.")
		isBetter := best == "" || isKnownOfVolume == isOfVolume
		if isBetter && spelling.Resembles(word, knownWord) {
			best = known
		}
	}
	return best
}

// split divides keys such as shoal.route, shoal_route, io.shoal.route and shoal.io/route.
func split(key string) (vendor, name string) {
	key = strings.TrimPrefix(strings.TrimPrefix(key, "io."), "com.")
	end := strings.IndexAny(key, "./_-")
	if end < 0 {
		return "", key
	}
	return key[:end], key[max(end, strings.Index(key, "/"))+1:]
}

// isUnknown reports whether key has shoal's prefix, and is none of the labels that shoal sets itself.
func isUnknown(key string) bool {
	const internal = "attachment bind build. cluster. endpoints git-source migration network. one-off run-once task. volume.location volume.shared volume.staged"
	name, ours := strings.CutPrefix(key, prefix)
	return ours && !slices.ContainsFunc(strings.Fields(internal), func(start string) bool { return strings.HasPrefix(name, start) })
}
