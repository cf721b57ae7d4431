package labelcheck

import (
	"testing"

	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/jobspec"
	"shoal/api/rollout"
	"shoal/api/volumespec"
	"shoal/core/assignment"
)

func TestLabelsOfTheAPIAreAcceptedOnlyInTheirPlace(t *testing.T) {
	format := Format{Service: {}, Container: {}, Volume: {}}
	for key, home := range map[string]Place{
		ingress.Label: Service, ingress.Label + ".Admin": Service, autoscale.Label: Service, jobspec.Label: Service,
		rollout.CanaryLabel: Service, rollout.BlueGreenLabel: Service, assignment.SocketLabel: Container,
		volumespec.LabelOnNodeLoss: Volume, volumespec.LabelShareable: Volume,
	} {
		for _, place := range []Place{Other, Service, Container, Volume} {
			isHome := place == home || home == Volume && place == Container // the default for its volumes
			if got := format.Check(place, map[string]string{key: ""}); (got == nil) != isHome {
				t.Errorf("%s in place %d: %q", key, place, got)
			}
		}
	}
}
