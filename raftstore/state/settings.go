package state

import "shoal/api"

// Settings returns the settings of the service. Those that are not set are nil.
func (s *Service) Settings() api.Settings {
	out := api.Settings{DependsOn: s.DependsOn}
	if s.Rebalance != "" {
		out.Rebalance = new(string(s.Rebalance))
	}
	return out
}

// SetSettings applies the settings that are not nil. s must be a copy, because
// stored objects are immutable.
func (s *Service) SetSettings(to api.Settings) {
	if to.Rebalance != nil {
		s.Rebalance = Rebalance(*to.Rebalance)
	}
	if to.DependsOn != nil {
		s.DependsOn = append([]api.Dependency(nil), to.DependsOn...) // empty becomes nil
	}
}

// ReplaceSettings is SetSettings for a stack deploy, which also clears the
// settings that its spec omits, except Rebalance.
func (s *Service) ReplaceSettings(to api.Settings) {
	s.DependsOn = nil
	s.SetSettings(to)
}
