package validate

import (
	"regexp"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/tasktemplate"
	"shoal/internal/apierr"
	"shoal/internal/limit"
	"shoal/manager/plan/query"
)

const maxValueName = 64 // Swarm's

// maxData is what the data must be smaller than.
func maxData(k query.ValueKind) int {
	if k == query.ConfigValue {
		return limit.Config
	}
	return limit.Secret
}

// CheckValue refuses what no state of the cluster would take in.
func CheckValue(k query.ValueKind, spec swarm.SecretSpec) error {
	switch name := spec.Name; {
	case name == "":
		return apierr.RPCInvalid("name must be provided")
	case !isValueName(name):
		return apierr.RPCInvalid("invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]")
	case spec.Driver != nil && spec.Driver.Name == "":
		return apierr.RPCInvalid("secret driver must have a name")
	case spec.Driver != nil:
		return apierr.Unsupported("Spec.Driver", "secret plugins are unavailable, store the secret's data in the cluster")
	}
	if err := Labels("Spec.Labels", spec.Labels); err != nil {
		return err
	}
	return CheckValueData(k, spec)
}

// CheckValueData checks the size and the template of a secret or config.
func CheckValueData(k query.ValueKind, spec swarm.SecretSpec) error {
	if len(spec.Data) == 0 || len(spec.Data) >= maxData(k) {
		return apierr.RPCInvalid("%s data must be larger than 0 and less than %d bytes", k, maxData(k))
	}
	t := spec.Templating
	switch {
	case t == nil:
		return nil
	case t.Name != "golang":
		return invalid("Templating", "invalid Spec.Templating.Name %q, the only template driver is golang", t.Name)
	case len(t.Options) > 0:
		return invalid("Templating", "invalid Spec.Templating.Options: template driver golang has no options")
	}
	_, err := tasktemplate.ParsePayload(string(spec.Data), tasktemplate.PayloadFuncs{})
	if err != nil {
		return invalid("Templating", "invalid Spec.Data: not a valid Go template: %s", templateError(k, err))
	}
	return nil
}

var templateErrorLine = regexp.MustCompile(`^template: :(\d+):`)

// templateError is what may be said of a template that cannot be read: of a
// secret's only where, as the rest quotes it.
func templateError(k query.ValueKind, err error) string {
	if line := templateErrorLine.FindStringSubmatch(err.Error()); k == query.SecretValue && line != nil {
		return "line " + line[1]
	}
	if k == query.SecretValue {
		return "parse error"
	}
	return err.Error()
}

// isValueName: letters, digits, and inside also '-', '_' and '.'.
func isValueName(name string) bool {
	return name != "" && len(name) <= maxValueName &&
		Every(name, func(c byte) bool { return IsAlphanumeric(c) || c == '-' || c == '_' || c == '.' }) &&
		IsAlphanumeric(name[0]) && IsAlphanumeric(name[len(name)-1])
}
