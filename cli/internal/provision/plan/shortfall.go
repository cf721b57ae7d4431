package plan

import (
	"cmp"
	"fmt"
	"strings"
)

// ManagerShortfall explains how a new cluster gets the managers that the user expects, or returns "" if it has them.
func ManagerShortfall(placed []Placement, roles Roles) string {
	const toleratesOneLoss = 3
	expected := cmp.Or(roles.Managers, toleratesOneLoss)
	var managers int
	var unreachable []string
	for _, p := range placed {
		if p.Manager {
			managers++
		} else if !p.Addr.IsValid() {
			unreachable = append(unreachable, p.Name)
		}
	}
	if managers >= expected || len(placed) < expected {
		return ""
	}
	advice := fmt.Sprintf("the cluster has %d of the expected %d managers; add more with 'shoal node promote NODE'", managers, expected)
	if len(unreachable) == 0 {
		return advice
	}
	return advice + fmt.Sprintf("\n  A worker without inbound ports (%s) must join again first: open its ports, "+
		"run 'shoal leave' on it, and then 'shoal node add HOST' here", strings.Join(unreachable, ", "))
}
