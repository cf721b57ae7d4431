package compose

import (
	"cmp"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/template"
	"go.yaml.in/yaml/v4"

	"shoal/api/stackspec"
)

// Identity is what compose files call their project.
type Identity struct {
	// Stack and Context are what Load would choose, or "" if the files name none.
	Stack, Context string
	Dir            string
	// Services has the services and jobs in the files themselves, without those of included files.
	Services []string
	// HasBuilds means that one of those has a build section.
	HasBuilds bool
}

// HasDeployed reports whether a stack has been deployed from this checkout.
func (id Identity) HasDeployed(stack stackspec.Stack) bool {
	return slices.Contains(stack.Checkouts, localID(id.Dir))
}

// Identify reads the names of a project. Unlike Load, it needs no other variables and no secrets.
func Identify(o Options) Identity {
	in, err := gather(o)
	if err != nil && len(o.EnvFiles) > 0 { // only the stack may have them
		o.EnvFiles = nil
		return Identify(o)
	}
	if err != nil {
		return Identity{}
	}
	id := Identity{Dir: in.dir}
	text := func(n yaml.Node) string {
		value, _ := template.Substitute(n.Value, in.env.Resolve) // a value that lacks a variable names nothing
		return value
	}
	for _, file := range in.files {
		var top struct {
			Name     yaml.Node            `yaml:"name"`
			Context  yaml.Node            `yaml:"x-context"`
			Services map[string]yaml.Node `yaml:"services"`
			Jobs     map[string]yaml.Node `yaml:"jobs"`
		}
		if yaml.Unmarshal(file.content, &top) != nil {
			continue
		}
		id.Stack = cmp.Or(text(top.Name), id.Stack)
		id.addServices(top.Services)
		id.addServices(top.Jobs)
		if top.Context.Anchor == "" { // otherwise it is a fragment of the user's
			id.Context = cmp.Or(text(top.Context), id.Context)
		}
	}
	id.Stack = cmp.Or(in.env[projectName], id.Stack)
	return id
}

func (id *Identity) addServices(services map[string]yaml.Node) {
	id.Services = append(id.Services, slices.Sorted(maps.Keys(services))...)
	for _, service := range services {
		var keys struct{ Build yaml.Node }
		hasBuild := service.Decode(&keys) == nil && !keys.Build.IsZero()
		id.HasBuilds = id.HasBuilds || hasBuild
	}
}
