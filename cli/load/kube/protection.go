package kube

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/api/volumespec"
	"shoal/cli/load/extension"
	"shoal/internal/text/yamlalias"
)

// protectionAnnotations maps the annotations of a claim to the fields that they set.
// Each is a key of x-claim after a prefix, and has its value as YAML.
func protectionAnnotations() map[string]string {
	return map[string]string{
		"shoal.backup": "Backup", "shoal.snapshots": "Snapshots", "shoal.standby": "Standby", "shoal.failover": "Failover", "shoal.quiesce": "Quiesce",
	}
}

// protectionsIn returns the names of those that are set, sorted.
func protectionsIn(annotations map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(annotations)), func(name string) bool { return protectionAnnotations()[name] == "" })
}

// annotationReporter reports the findings of the parser of x-claim at the annotations of a claim.
type annotationReporter struct{ annotations field }

func (r annotationReporter) Fail(keys []string, message string) {
	r.annotations.refuse("shoal.%s: %s", strings.Join(keys, "."), message)
}

func (r annotationReporter) Note(keys []string, message string) {
	r.annotations.warn("shoal.%s: %s", strings.Join(keys, "."), message)
}

// readProtections returns a claim with the settings in the annotations at f.
func readProtections(f field, annotations map[string]string) (c volumespec.Claim) {
	values := map[string]any{}
	for _, name := range protectionsIn(annotations) {
		value, err := parseAnnotation(annotations[name])
		switch {
		case err != nil:
			f.refuse("%s: must be a YAML mapping, with quotes around a schedule or command: %v", name, err)
		case value == nil:
			f.refuse("%s: must not be empty: give a value or remove the annotation", name)
		default:
			values[strings.TrimPrefix(name, "shoal.")] = value
		}
	}
	extension.Read(extension.Claim(&c).Keys, extension.New(annotationReporter{f}, nil, values))
	return c
}

func parseAnnotation(text string) (value any, err error) {
	if err := yamlalias.Check(text); err != nil {
		return nil, err
	}
	err = yaml.Unmarshal([]byte(text), &value)
	return value, err
}

// annotationOf returns the annotation that sets a field of a claim, or "".
func annotationOf(claimField string) string {
	for name, sets := range protectionAnnotations() {
		if sets == claimField {
			return name
		}
	}
	return ""
}
