package format

import (
	"encoding/json"
	"errors"
	"io"

	"go.yaml.in/yaml/v4"
)

// WriteYAML prints v as YAML, with the keys that its JSON has.
func WriteYAML(w io.Writer, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	var tree any
	if err := yaml.Unmarshal(data, &tree); err != nil {
		return err
	}
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	return errors.Join(enc.Encode(tree), enc.Close())
}
