package compose

import (
	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/validation"

	"shoal/cli/load/extension"
)

// isGenerated reads x-generate, which overrides file and environment: those are for Docker Compose.
func (c *converter) isGenerated(o object) (isGenerated bool) {
	extension.Read(extension.Secret(&isGenerated), c.value(o.path, map[string]any(o.Extensions)))
	other := ""
	switch {
	case !isGenerated:
	case bool(o.External):
		other = "external"
	case o.TemplateDriver != "":
		other = "template_driver"
	}
	if other != "" {
		c.fail(o.path.next(extension.GenerateKey), "cannot be combined with %s: remove one", other)
	}
	return isGenerated
}

// hasGenerated reports whether a secret in any file has the key x-generate.
func (o *origin) hasGenerated() bool {
	for _, s := range o.sources {
		for p := range s.lines {
			if p.last() == extension.GenerateKey && p.pattern() == at("secrets", anyName, extension.GenerateKey) {
				return true
			}
		}
	}
	return false
}

// validateWithGenerated does what compose-go does unless its validation is skipped, but accepts x-generate as the
// source of a secret.
func validateWithGenerated(model map[string]any) error {
	if err := schema.Validate(model); err != nil {
		return err
	}
	delete(model, "version")
	checked, _ := cloneModel(model).(map[string]any)
	secrets, _ := checked["secrets"].(map[string]any)
	for key, secret := range secrets {
		fields, _ := secret.(map[string]any)
		if _, isSet := fields[extension.GenerateKey]; isSet {
			delete(secrets, key)
		}
	}
	configs, _ := checked["configs"].(map[string]any)
	for _, config := range configs {
		if fields, _ := config.(map[string]any); fields["environment"] != nil {
			delete(fields, "content") // compose-go has added the variable's value
		}
	}
	return validation.Validate(checked)
}
