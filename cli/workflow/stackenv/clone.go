package stackenv

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/stackspec"
)

// KeepOnClone adds the source's deploy with the variables that were set on an existing clone, and returns their names.
func KeepOnClone(ctx context.Context, api *client.Client, loader Loader, name string, r *stackspec.CloneRequest) ([]string, error) {
	old, err := api.InspectStack(ctx, name)
	if err != nil && !errdefs.IsNotFound(err) {
		return nil, err
	}
	if old.Clone == nil || old.Clone.Source != r.Source || len(old.Clone.OwnVariables) == 0 {
		return nil, nil
	}
	if _, err := api.InspectStack(ctx, r.Source); err != nil {
		return nil, err
	}
	names := old.Clone.OwnVariables
	if r.Deploy, err = withOwnValues(ctx, api, loader, r.Source, old); err != nil {
		return nil, fmt.Errorf("cannot keep the values that stack %s has for %s: %w", name, strings.Join(names, ", "), err)
	}
	return names, nil
}

func withOwnValues(ctx context.Context, api *client.Client, loader Loader, source string, clone stackspec.Stack) (*stackspec.Deploy, error) {
	own, err := api.StackInputs(ctx, clone.Name)
	if err != nil {
		return nil, err
	}
	change := Change{Stack: source, Values: map[string]*string{}, IsForClone: true}
	if change.Stored, err = api.StackInputs(ctx, source); err != nil {
		return nil, err
	}
	if own.Inputs == nil || change.Stored.Inputs == nil {
		return nil, fmt.Errorf(`stack %s has stored no files: deploy it once with "shoal deploy %[1]s"`, source)
	}
	for _, v := range own.Inputs.Variables {
		switch {
		case !slices.Contains(clone.Clone.OwnVariables, v.Name):
		case v.Origin == stackspec.FromUnset:
			change.Values[v.Name] = nil
		default:
			change.Values[v.Name] = &v.Value
		}
	}
	d, err := Prepare(ctx, api, loader, change)
	return &d.Request, err
}
