package plan

import (
	"cmp"
	"fmt"
	"slices"
)

// CheckUpgrade returns the problems of members that are about to be upgraded.
func CheckUpgrade(hosts []Host, binaries map[string]Binary) (problems []Problem) {
	for _, h := range hosts {
		text := checkBinary(h.Facts, binaries)
		b := binaries[h.Arch()]
		switch {
		case text != "":
		case !h.Member.Ready:
			text = fmt.Sprintf("is not ready: see 'shoal why %s'", h.Member.ID)
		case !h.IsOutdated(b):
		case h.Shoal.RunningSHA256 == "":
			text = "does not run its daemon as shoal.service: replace the binary and restart the daemon yourself"
		default:
			text = CheckVersion(h.Facts, b.Version)
		}
		if text != "" {
			problems = append(problems, Problem{h.Name, text})
		}
	}
	return problems
}

// CheckVersion refuses a downgrade. It returns "" for other versions.
func CheckVersion(f Facts, version string) string {
	if !IsOlder(version, f.Shoal.Version) {
		return ""
	}
	return fmt.Sprintf("has shoal %s, which is newer than %s: a downgrade needs a drain, and is done by hand", f.Shoal.Version, version)
}

// IsOutdated reports whether a member needs the binary, or only a restart because an earlier run has installed it.
func (h Host) IsOutdated(b Binary) bool {
	runsOther := h.Shoal.RunningSHA256 != "" && h.Shoal.RunningSHA256 != h.Shoal.SHA256
	return Replacement(h.Facts, b).Upload || runsOther
}

// UpgradeOrder compares members: first the managers, of which the leader is the last, and then the workers.
func UpgradeOrder(a, b Member) int {
	rank := func(m Member) int {
		return slices.Index([]bool{m.Manager && !m.Leader, m.Manager, true}, true)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Hostname, b.Hostname))
}
