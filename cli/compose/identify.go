package compose

import (
	"cmp"

	"github.com/compose-spec/compose-go/v2/template"
	"go.yaml.in/yaml/v4"
)

// Identify returns the stack and the x-context that Load would choose, or "" for what the files do not name.
// Unlike Load, it needs no other variables and no secrets.
func Identify(o Options) (stack, context string) {
	in, err := gather(o)
	if err != nil {
		return "", ""
	}
	text := func(n yaml.Node) string {
		value, _ := template.Substitute(n.Value, in.env.Resolve) // a value that lacks a variable names nothing
		return value
	}
	for _, file := range in.files {
		var top struct {
			Name    yaml.Node `yaml:"name"`
			Context yaml.Node `yaml:"x-context"`
		}
		if yaml.Unmarshal(file.content, &top) != nil {
			continue
		}
		stack = cmp.Or(text(top.Name), stack)
		if top.Context.Anchor == "" { // otherwise it is a fragment of the user's
			context = cmp.Or(text(top.Context), context)
		}
	}
	return cmp.Or(in.env[projectName], stack), context
}
