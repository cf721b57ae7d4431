package appspec

import (
	"strings"

	"shoal/internal/text/redact"
)

// Hidden replaces a sensitive value.
const Hidden = "(hidden)"

// Mask returns a replacer that hides sensitive values, also when they are quoted,
// URL-encoded or base64-encoded, and each line of those that have several.
func Mask(sensitive ...string) *strings.Replacer { return redact.Replacer(Hidden, sensitive...) }

// CommandsHeading precedes the commands that the client appends to a chart's notes.
const CommandsHeading = "shoal does not support kubectl. Use these commands instead:\n"

// Names returns what a mask must leave readable: the names of objects and templates, and the
// commands after the notes. Hiding a part of them would also reveal the value.
func (c *Content) Names() (names []string) {
	for _, s := range c.Spec.Services {
		names = append(names, s.Name)
	}
	for _, h := range c.Hooks {
		names = append(names, h.Service.Name)
	}
	for _, s := range c.Spec.Secrets {
		names = append(names, s.Name)
	}
	for _, config := range c.Spec.Configs {
		names = append(names, config.Name)
	}
	for _, claim := range c.Spec.Claims {
		names = append(names, claim.Name)
	}
	for _, n := range c.Spec.Networks {
		names = append(names, n.Name)
	}
	for line := range strings.Lines(c.Manifest) {
		if name, ok := strings.CutPrefix(line, "# Source: "); ok {
			names = append(names, strings.TrimSpace(name))
		}
	}
	if _, commands, ok := strings.Cut(c.Notes, CommandsHeading); ok {
		names = append(names, CommandsHeading+commands)
	}
	return names
}
