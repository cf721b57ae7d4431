package stackenv

import (
	"context"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/dashboard/stackvars"
)

// Editor is [Prepare] for the dashboard.
type Editor struct{ Loader Loader }

// Prepare implements pages.VariableEditor.
func (e Editor) Prepare(ctx context.Context, api *client.Client, edit stackvars.Edit) (stackvars.Deploy, error) {
	change := Change{Stack: edit.Stack, Service: edit.Service, Stored: edit.Stored, Values: edit.Values}
	d, err := Prepare(ctx, api, e.Loader, change)
	return stackvars.Deploy{Request: d.Request, Notes: d.Notes, Warnings: d.Warnings, Mask: change.mask()}, err
}

// KeepOnClone implements pages.VariableEditor.
func (e Editor) KeepOnClone(ctx context.Context, api *client.Client, name string, r *stackspec.CloneRequest) ([]string, error) {
	return KeepOnClone(ctx, api, e.Loader, name, r)
}
