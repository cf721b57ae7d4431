package app

import (
	"context"
	"io"
	"strings"
	"sync"

	"shoal/api/appspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/chart"
	"shoal/cli/load/chart/source"
	"shoal/core/specdiff"
	"shoal/dashboard/catalog"
	"shoal/dashboard/pages"
	"shoal/internal/apierr"
)

// chartCatalog deploys for the dashboard as the install and upgrade commands do.
type chartCatalog struct {
	shell  *command.Shell
	charts []catalog.Chart
	// reading keeps a chart's directory from being read while its dependencies are written.
	reading sync.Mutex
}

// OpenCatalog reads the list of charts once. s must be connected.
func OpenCatalog(ctx context.Context, s *command.Shell, location string) (pages.Catalog, error) {
	charts, err := source.List(ctx, location, source.Options{Out: s.Err})
	return &chartCatalog{shell: s, charts: charts}, err
}

func (c *chartCatalog) Charts() []catalog.Chart { return c.charts }

func (c *chartCatalog) Form(ctx context.Context, entry catalog.Chart, name string) (form catalog.Form, _ error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	var current appspec.Content
	if name != "" {
		r, err := openRelease(ctx, c.shell, name)
		if err == nil {
			current, err = r.content(ctx, r.current().Number)
		}
		if err != nil {
			return form, err
		}
	}
	located, err := source.Locate(ctx, entry.Ref, source.Options{Repo: entry.Repo, Version: entry.Version})
	if err != nil {
		return form, err
	}
	defer located.Close()
	loaded, err := chart.Load(located.Path)
	if err != nil {
		return form, err
	}
	fields, err := loaded.FormFields(current.Values)
	if err != nil {
		return form, err
	}
	mask := specdiff.NewMasker(current)
	for i := range fields {
		fields[i].Current = mask.Text(fields[i].Current)
	}
	texts, err := source.Describe(located.Path)
	return catalog.Form{Fields: fields, Readme: texts.Readme, Values: texts.Values}, err
}

func (c *chartCatalog) Deploy(ctx context.Context, request catalog.Request) (pages.CatalogResult, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	shell := *c.shell
	shell.In = strings.NewReader(request.YAML)
	shell.Err = io.Discard // the warnings are collected
	if err := chart.CheckValues("other values", request.YAML); err != nil {
		return pages.CatalogResult{}, apierr.Invalid("%v", err)
	}
	r, err := findRelease(ctx, &shell, request.Release)
	if err != nil {
		return pages.CatalogResult{}, err
	}
	d := &deployFlags{install: !request.IsUpgrade, upgrade: request.IsUpgrade}
	d.add(&command.Flags{}) // sets the defaults
	d.options.Plan = request.Revision != r.NextRevision
	d.revision.resetThenReuse = request.IsUpgrade
	d.revision.source = source.Options{Repo: request.Chart.Repo, Version: request.Chart.Version, DependencyUpdate: true}
	d.revision.values = chart.ValueFlags{Files: []string{"-"}, SetLiteral: request.Texts, SetJSON: request.Scalars}
	o, next, err := d.start(ctx, r, request.Chart.Ref)
	if err != nil {
		return pages.CatalogResult{}, err
	}
	result := pages.CatalogResult{
		IsStarted: !d.options.Plan, Revision: r.NextRevision, From: next.previous, To: next.request.Content, Mask: next.mask, Warnings: shell.Warnings(),
	}
	for i := range o.Operation.Steps {
		result.Notes = append(result.Notes, "step "+format.StepTitle(o.Operation, i))
	}
	if d.options.Plan && o.Plan != nil {
		result.Plan = *o.Plan
	}
	return result, nil
}
