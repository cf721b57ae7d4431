//go:build docker

package image

import (
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestImages runs its scenarios on a manager and two workers.
func TestImages(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	s.Alone(t, "Transfer", func(t *testing.T, s *harness.Site) { transferFrom(t, s, s.Host(1)) })
	s.Alone(t, "PrivateRegistry", privateRegistry)
}

// transferFrom builds an image on a manager, and runs it on all nodes without a registry.
func transferFrom(t *testing.T, s *harness.Site, h *lab.Host) {
	name := "built-on-" + h.Name
	harness.Post(t, s.API[h], "/services/create", buildOn(t, s, h, name, 1<<10))
	s.Converged(t, h, name, len(s.Hosts()))
}
