package format

import (
	"fmt"
	"io"

	"shoal/api/schedspec"
)

// PrettyScheduling prints a scheduling policy, which may be nil.
func PrettyScheduling(w io.Writer, p *schedspec.Policy) {
	if p.IsZero() {
		return
	}
	fmt.Fprintln(w, "Scheduling:")
	if p.Ordered {
		fmt.Fprintln(w, " Order:\t\tordered")
	}
	if p.UpdateRetries > 0 {
		fmt.Fprintf(w, " Update retries:\t%d\n", p.UpdateRetries)
	}
	if p.Partition > 0 {
		fmt.Fprintf(w, " Partition:\t%d\n", p.Partition)
	}
	if p.Disruption != nil {
		fmt.Fprintf(w, " Disruption:\t%v\n", p.Disruption)
	}
	prettyRules(w, " Node affinity:", p.NodeAffinity)
	prettyRules(w, " Affinity:", p.Affinity)
	prettyRules(w, " Tolerations:", p.Tolerations)
}

// PrettyTaints prints the taints of a node.
func PrettyTaints(w io.Writer, taints []schedspec.Taint) { prettyRules(w, "Taints:", taints) }

func prettyRules[T fmt.Stringer](w io.Writer, title string, rules []T) {
	if len(rules) > 0 {
		fmt.Fprintln(w, title)
	}
	for _, rule := range rules {
		fmt.Fprintf(w, "  %v\n", rule)
	}
}
