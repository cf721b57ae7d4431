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
			unreachable = append(unreachable, fmt.Sprintf("\n  %s must join again first: open its ports, and run '%s' and 'shoal node add %[1]s'", p.Name, p.leaveCommand()))
		}
	}
	if managers >= expected || len(placed) < expected {
		return ""
	}
	advice := fmt.Sprintf("the cluster has %d of the expected %d managers; add more with 'shoal node promote NODE'", managers, expected)
	return advice + strings.Join(unreachable, "")
}
