// Package oldcluster decides which clusters are too old for this client, and words the step that updates them.
package oldcluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"shoal/api"
)

const (
	// oldestVersion is the first release with api.OldestLevel.
	oldestVersion = "1.2.0"
	// firstGuarded is the first release whose daemon runs in no cluster below api.OldestLevel.
	firstGuarded = "2.0.0"
)

// step brings a cluster to where this client supports it.
const step = "with the client of " + oldestVersion + ", upgrade every node to " + oldestVersion + " and run 'shoal cluster finalize' first; " +
	"or replace all daemons together, as docs/upgrading.md describes"

// CheckLevel refuses a feature level that this client does not support.
func CheckLevel(level int) error {
	if level >= api.OldestLevel {
		return nil
	}
	return fmt.Errorf("the cluster uses feature level %d, but this client needs level %d: %s", level, api.OldestLevel, step)
}

// CheckNode refuses the version of a node, in a cluster that CheckLevel accepts. Versions 0.1.0 and 0.2.0 report no
// number, so a version without one passes only if a manager runs it too.
func CheckNode(version string, cluster api.Features) error {
	_, hasNumber := compare(version, oldestVersion)
	isOnManager := slices.ContainsFunc(cluster.Nodes, func(manager api.NodeRelease) bool { return manager.Version == version })
	switch {
	case IsTooOld(version):
		return fmt.Errorf("runs shoal %s, which is older than %s: %s", version, oldestVersion, step)
	case !hasNumber && !isOnManager:
		return fmt.Errorf("runs shoal %q, which may be older than %s: %s", version, oldestVersion, step)
	}
	return nil
}

// IsTooOld reports whether a version precedes oldestVersion and its development builds. It is false for one without a number.
func IsTooOld(version string) bool {
	order, hasNumber := compare(version, oldestVersion)
	return hasNumber && order < 0
}

// ProvesLevel reports whether a daemon of a version runs only in clusters that CheckLevel accepts.
func ProvesLevel(version string) bool {
	order, hasNumber := compare(version, firstGuarded)
	return hasNumber && order >= 0
}

// compare takes the development builds of a release for that release.
func compare(version, release string) (order int, hasNumber bool) {
	v, err := semver.StrictNewVersion(strings.TrimPrefix(version, "v"))
	if err != nil {
		return 0, false
	}
	return v.Compare(semver.MustParse(release + "-0")), true
}
