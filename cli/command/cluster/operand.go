package cluster

import (
	"slices"
	"strings"
)

// isVerb reports whether an operand is more likely meant as a subcommand than as a name.
func isVerb(operand string) bool {
	const verbs = `add check create del delete describe download export generate get help history import info inspect issue list ls new
		now prune ps remove renew restore revoke rm rotate run schedule show show-key start status update verify`
	return slices.Contains(strings.Fields(verbs), strings.ToLower(operand))
}
