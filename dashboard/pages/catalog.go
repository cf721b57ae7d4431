package pages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/dashboard/catalog"
	"shoal/internal/apierr"
	"shoal/internal/text/shellword"
)

// Catalog is a repository of charts. Its methods are safe for concurrent use.
type Catalog interface {
	// Charts returns the newest version of each, by name.
	Charts() []catalog.Chart
	// Form describes the values of a chart. With the name of a release, its fields have that release's values.
	Form(ctx context.Context, c catalog.Chart, release string) (catalog.Form, error)
	Deploy(ctx context.Context, r catalog.Request) (CatalogResult, error)
}

// CatalogResult is a plan, or an operation that has started.
type CatalogResult struct {
	IsStarted       bool
	Revision        uint64
	From, To        appspec.Content
	Plan            stackspec.Plan
	Mask            specdiff.Masker
	Notes, Warnings []string
}

// The name of a field in a chart's form is one of these and the path of its value.
const (
	textPrefix   = "text:"
	scalarPrefix = "scalar:"
)

func (p *Pages) addCatalog() {
	p.mux.Handle("GET /catalog", p.page(catalogPage))
	p.mux.Handle("GET /catalog/{name}", p.page(catalogChartPage))
	p.mux.Handle("GET /catalog/{name}/form", fragment(p, "chart-form", loadChartForm))
	p.mux.Handle("POST /catalog/{name}", p.action(deployChart))
}

func catalogPage(_ context.Context, r request) (page, error) {
	charts := newList(r, r.catalog.Charts(), func(c catalog.Chart) []string { return append([]string{c.Name, c.Description}, c.Keywords...) })
	return page{Title: "Catalog", Template: "catalog", Data: charts}, nil
}

func (r request) findChart(name string) (catalog.Chart, error) {
	if r.catalog != nil {
		for _, c := range r.catalog.Charts() {
			if c.Name == name {
				return c, nil
			}
		}
	}
	return catalog.Chart{}, errdefs.ErrNotFound.WithMessage("the catalog has no chart " + name)
}

// upgradeQuery selects the release to upgrade, or with "" a new one.
func upgradeQuery(release string) string { return "?" + url.Values{"upgrade": {release}}.Encode() }

type catalogChartData struct {
	catalog.Chart
	FormURL  string
	Releases []releaseRow
}

func catalogChartPage(ctx context.Context, r request) (page, error) {
	c, err := r.findChart(r.name())
	if err != nil {
		return page{}, err
	}
	data := catalogChartData{Chart: c, FormURL: objectPath("catalog", c.Name, "form") + upgradeQuery(r.FormValue("upgrade"))}
	releases, err := r.Client.ListReleases(ctx)
	for _, release := range releases {
		if latest := release.Latest(); latest.Chart.Name == c.Name {
			data.Releases = append(data.Releases, releaseRow{release.Name, latest})
		}
	}
	return page{Title: c.Name, Parents: []link{{Text: "Catalog", URL: "/catalog"}}, Badge: badge{c.Version, neutral}, Template: "catalog-chart", Data: data}, err
}

type chartForm struct {
	catalog.Form
	Action action
}

// loadChartForm is a fragment that is loaded once, because it downloads the chart.
func loadChartForm(ctx context.Context, r request) (chartForm, error) {
	c, err := r.findChart(r.name())
	if err != nil {
		return chartForm{}, err
	}
	release := r.FormValue("upgrade")
	if !r.Identity.CanDeploy(release) {
		release = "" // its values are not for viewers
	}
	form, err := r.catalog.Form(ctx, c, release)
	a := action{
		ID: "deploy", Label: "Install", Title: "Install " + c.Name + " " + c.Version, Text: "An empty field keeps the value that it shows.",
		URL: objectPath("catalog", c.Name) + upgradeQuery(release), HasPlan: true, Allowed: r.mayChange(),
		Command: command("app", "install") + " ", Operands: shellword.Join(c.Arguments()),
		Fields: []field{{Name: "release", Label: "Name of the release", Type: "text", Value: c.Name}},
	}
	if release != "" {
		a.Label = "Upgrade " + release
		a.Title = a.Label + " to " + c.Name + " " + c.Version
		a.Command = command("app", "upgrade", "--reset-then-reuse-values", release) + " "
		a.Fields = nil
	}
	a.Fields = append(a.Fields, mapped(form.Fields, valueField)...)
	a.Fields = append(a.Fields, field{Name: "yaml", Label: "Other values, as YAML", Type: "textarea", Secret: true, Flag: "--values FILE", Optional: true})
	return chartForm{form, a}, err
}

func valueField(value catalog.Field) field {
	f := field{
		Name: scalarPrefix + value.Path, Label: value.Path, Type: "text", Flag: "--set-json " + value.Path + "=",
		Placeholder: value.Current, Hint: value.Description, Choices: value.Choices, Optional: true,
	}
	if value.IsRequired {
		f.Label += " (required)"
	}
	if value.IsText {
		f.Name = textPrefix + value.Path
		f.Flag = "--set-literal " + value.Path + "="
	}
	if value.IsSecret {
		f.Type = "password"
		f.Secret = true
		f.Flag = "--set-file " + value.Path + "=FILE"
	}
	return f
}

func chartRequest(r request) (wanted catalog.Request, err error) {
	wanted = catalog.Request{Release: r.FormValue("upgrade"), YAML: r.PostFormValue("yaml")}
	wanted.IsUpgrade = wanted.Release != ""
	if !wanted.IsUpgrade {
		wanted.Release = r.text("release")
	}
	if wanted.Release == "" {
		return wanted, apierr.Invalid("enter the name of the release")
	}
	wanted.Revision, _ = r.number("version") // without it, the request is only planned
	for _, name := range slices.Sorted(maps.Keys(r.PostForm)) {
		value := r.text(name)
		switch path, isScalar := strings.CutPrefix(name, scalarPrefix); {
		case value == "":
		case isScalar && !json.Valid([]byte(value)):
			return wanted, &catalog.ValuesError{Message: path + " must be a number", Violations: []catalog.Violation{{Path: path, Problem: "must be a number"}}}
		case isScalar:
			wanted.Scalars = append(wanted.Scalars, path+"="+value)
		case strings.HasPrefix(name, textPrefix):
			wanted.Texts = append(wanted.Texts, strings.TrimPrefix(name, textPrefix)+"="+value)
		}
	}
	wanted.Chart, err = r.findChart(r.name())
	return wanted, err
}

func deployChart(ctx context.Context, r request) (outcome, error) {
	wanted, err := chartRequest(r)
	if err != nil {
		return outcome{}, err
	}
	result, err := r.catalog.Deploy(ctx, wanted)
	if err != nil || result.IsStarted {
		return outcome{Message: fmt.Sprintf("Deploying revision %d of %s.", result.Revision, wanted.Release)}, err
	}
	planned := outcome{
		Message: fmt.Sprintf("This is the plan for revision %d of %s. It is rolled back if it fails.", result.Revision, wanted.Release),
		Plan:    &editPlan{Version: result.Revision}, Warnings: result.Warnings,
	}
	planned.Plan.Difference, err = r.describePlan(result)
	return planned, err
}

// describePlan compares the running services with the new ones, so it also shows the changes by hand that are overwritten.
func (r request) describePlan(result CatalogResult) (difference, error) {
	before, after := servicesOfPlan(result.Plan)
	var notes []string
	for _, a := range result.Plan.Actions {
		if a.Action != stackspec.Keep {
			notes = append(notes, strings.TrimSuffix(a.Action+" "+a.Kind+" "+a.Name+": "+result.Mask.Text(a.Pending), ": "))
		}
	}
	before.Networks = result.From.Spec.Networks
	after.Networks = result.To.Spec.Networks
	before.Claims = result.From.Spec.Claims
	after.Claims = result.To.Spec.Claims
	d, err := r.compare(result.Plan.Stack, before, after, result.Mask)
	d.Notes = mapped(append(notes, result.Notes...), sentence)
	if result.From.Chart != (appspec.Chart{}) {
		d.Changes = append(d.Changes, result.Mask.CompareValues(result.From, result.To)...)
	}
	return d, err
}

// violationsOf returns the errors that belong to single fields.
func violationsOf(err error) []catalog.Violation {
	if refused, isOfValues := errors.AsType[*catalog.ValuesError](err); isOfValues {
		return refused.Violations
	}
	return nil
}
