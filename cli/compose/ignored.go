package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/cli/compose/internal/keytable"
)

// noteContainerLabel warns about a service label that is set on the containers.
func (c *converter) noteContainerLabel(p path, s types.ServiceConfig, label string) {
	if _, ok := s.Labels[label]; ok {
		c.note(p.next("labels", label), "has no effect on a container: move it to deploy.labels")
	}
}

// noteMisspelled warns about extensions that resemble want.
func (c *converter) noteMisspelled(p path, extensions types.Extensions, want string) {
	for key := range extensions {
		if key != want && keytable.Distance(key, want) <= len(want)/3 || want == scheduleKey && strings.HasPrefix(key, "x-cron") {
			c.note(p.next(key), "ignored; did you mean %q?", want)
		}
	}
}
