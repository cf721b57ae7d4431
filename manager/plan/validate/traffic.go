package validate

import (
	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

func checkTraffic(s *api.ServiceSpec) error {
	switch policy := query.Deref(s.Traffic); policy {
	case "", api.TrafficPreferNode, api.TrafficPreferZone, api.TrafficLocal:
		return nil
	default:
		return apierr.Invalid("invalid traffic policy %.40q: use prefer-node, prefer-zone or local", policy)
	}
}
