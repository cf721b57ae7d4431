package command

import "shoal/cli/load/extension"

// AddRebalance adds the setting of a service or the cluster. fallback is the word
// that takes it back.
func (f *Flags) AddRebalance(p *string, fallback string) {
	f.Choice(p, "rebalance", extension.RebalanceUsage, "auto", "advise", "off", "default").Def(fallback)
}

// RebalanceSetting is what is sent for it; nil: it is left as it is.
func RebalanceSetting(f *Flags, word string) *string {
	if !f.Changed("rebalance") {
		return nil
	}
	if word == "default" {
		word = ""
	}
	return &word
}
