package problem

import (
	"slices"

	"shoal/api/notify"
)

// ListedKinds returns the kinds that are no notices.
func ListedKinds() (names []notify.Kind) {
	for _, k := range slices.Concat(clusterKinds(), quorumKinds()) {
		if k.state != "" {
			names = append(names, k.name)
		}
	}
	return names
}
