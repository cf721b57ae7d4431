package ingress

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// rollbackLabelPrefix starts the labels in which an automatic rollback keeps the restrictions of the failed version.
const rollbackLabelPrefix = Label + ".rollback-"

// RollbackLabel returns the key of the label in which a rollback keeps r. It is the same for a route that r replaces.
func (r Route) RollbackLabel() string {
	sum := sha256.Sum256(fmt.Append(nil, r.Match(), " ", r.Priority))
	return fmt.Sprintf("%s%x", rollbackLabelPrefix, sum[:4])
}

// Replaces reports whether r has the match and the priority of another route.
func (r Route) Replaces(other Route) bool {
	return r.Match() == other.Match() && r.Priority == other.Priority
}

// FromRollbackLabels returns the routes that a rollback has put into the labels of a service. FromLabels includes them.
func FromRollbackLabels(labels map[string]string) ([]Route, error) {
	kept := map[string]string{}
	for key, value := range labels {
		if strings.HasPrefix(key, rollbackLabelPrefix) {
			kept[key] = value
		}
	}
	return FromLabels(kept)
}
