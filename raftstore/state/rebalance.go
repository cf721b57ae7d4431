package state

import "shoal/api"

// Rebalance is the rebalancing setting of a service or the cluster.
type Rebalance = api.Rebalance

// The settings.
const (
	RebalanceAuto   = api.RebalanceAuto
	RebalanceAdvise = api.RebalanceAdvise
	RebalanceOff    = api.RebalanceOff
)

// Rebalances are the settings that there are.
func Rebalances() []Rebalance { return []Rebalance{RebalanceAuto, RebalanceAdvise, RebalanceOff} }

// RebalanceOf is the setting that counts for a service: its own, else the
// cluster's, else advise: like Swarm, nothing moves unless someone said so.
func (v *View) RebalanceOf(s *Service) Rebalance {
	if s.Rebalance != "" {
		return s.Rebalance
	}
	if c := v.Cluster(); c != nil && c.Rebalance != "" {
		return c.Rebalance
	}
	return RebalanceAdvise
}
