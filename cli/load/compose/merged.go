package compose

import (
	"cmp"
	"context"
	"io"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// Merged writes what the files say as one file, with their variables filled in
// unless raw is set. Files of secrets and configs stay files.
func Merged(ctx context.Context, to io.Writer, o Options, raw bool) error {
	in, err := gather(o)
	if err != nil {
		return err
	}
	in.raw = raw
	s := newScan(in)
	if !raw { // what variables stand for may be all that is right
		s.main()
		s.chains()
		if err := cmp.Or(in.broken.check(), s.report.err()); err != nil {
			return err
		}
	}
	name := cmp.Or(o.Stack, s.name, in.env[projectName])
	in.env[projectName] = name
	scanned := s
	if raw {
		scanned = newScan(in)
		scanned.main() // only to find keys; its findings may be due to variables
	}
	model, _, err := merge(ctx, in, scanned.origin)
	if err != nil {
		return s.locate(err)
	}
	scanned.origin.replaceSteps(model)
	secrets, _ := model["secrets"].(map[string]any)
	for _, secret := range secrets {
		fields, _ := secret.(map[string]any)
		delete(fields, types.SecretConfigXValue) // compose-go adds the value of the secret's variable
	}
	if delete(model, "name"); name != "" {
		model["name"] = name
	}
	encoder := yaml.NewEncoder(to)
	encoder.SetIndent(2)
	return encoder.Encode(model)
}
