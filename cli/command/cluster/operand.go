package cluster

import (
	"slices"
	"strings"
)

// isVerb reports whether an operand is more likely meant as a subcommand than as a name.
func isVerb(operand string) bool {
	const verbs = `add check create del delete describe download export generate get help history import info inspect issue list ls new
		now prune ps remove renew restore revoke rm rotate run schedule show show-key start status update verify`
	// Typos are listed, because names such as "lisa" are as close to a verb as they are.
	const typos = "ilst lis lits ll lsit lss lst sl"
	return slices.Contains(strings.Fields(verbs+" "+typos), strings.ToLower(operand))
}
