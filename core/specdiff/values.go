package specdiff

import (
	"fmt"

	"go.yaml.in/yaml/v4"

	"shoal/internal/text/yamlalias"
)

// ParseValues decodes the values of a release.
func ParseValues(text string) (map[string]any, error) {
	if err := yamlalias.Check(text); err != nil {
		return nil, fmt.Errorf("parse stored values: %w", err)
	}
	var values map[string]any
	if err := yaml.Unmarshal([]byte(text), &values); err != nil {
		return nil, fmt.Errorf("parse stored values: %w", err)
	}
	if values == nil {
		values = map[string]any{}
	}
	return values, nil
}

// parseValues is ParseValues for diffs, where an error could quote a secret.
func parseValues(text string) map[string]any {
	values, err := ParseValues(text)
	if err != nil {
		return map[string]any{"error": "the values are not valid YAML"}
	}
	return values
}
