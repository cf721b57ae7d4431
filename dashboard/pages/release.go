package pages

import (
	"context"

	"shoal/api/appspec"
	"shoal/api/overview"
)

type releaseRow struct {
	Name string
	appspec.Revision
}

func releasesPage(ctx context.Context, r request) (page, error) {
	releases, err := r.Client.ListReleases(ctx)
	rows := mapped(releases, func(release appspec.Release) releaseRow { return releaseRow{release.Name, release.Latest()} })
	return page{Title: "Releases", Template: "releases", Data: newList(r, rows, func(row releaseRow) []string {
		return []string{row.Name, row.Chart.Name, string(row.Status)}
	})}, err
}

type releaseData struct {
	Operation appspec.Operation
	Notes     string
	Services  list[overview.Service]
	Facts     []fact
}

func releasePage(ctx context.Context, r request) (page, error) {
	release, err := r.Client.InspectRelease(ctx, r.name())
	if err != nil {
		return page{}, err
	}
	latest := release.Latest()
	details, err := r.Client.ReleaseDetails(ctx, release.Name, latest.Number)
	if err != nil {
		return page{}, err
	}
	o, err := r.Client.Overview(ctx, overview.Query{Stack: release.Name})
	var facts factList
	facts.add("Chart", latest.Chart.Name+" "+latest.Chart.Version)
	facts.add("App version", latest.Chart.AppVersion)
	facts.add("Description", latest.Description)
	facts.add("Kept volumes", release.Volumes...)
	pg := releaseHeading(r, release, "release", releaseData{release.Operation, details.Notes, serviceList(r, o.Services), facts})
	pg.Actions = defaultRollback("releases", release.Name, releaseRollback(release), len(release.History), r.Identity.CanDeploy(release.Name))
	pg.Actions = append(rolloutActions("stack", release.Name, r.Identity.CanDeploy(release.Name), o.Services...), pg.Actions...)
	mayUpgrade := latest.Status != appspec.Uninstalled && r.Identity.CanDeploy(release.Name)
	if c, err := r.findChart(latest.Chart.Name); err == nil && mayUpgrade {
		pg.Actions = append(pg.Actions, action{ID: "upgrade", Label: "Upgrade or change values", URL: objectPath("catalog", c.Name) + upgradeQuery(release.Name), Link: true})
	}
	if len(o.Services) > 0 {
		pg.Actions = append(pg.Actions, action{ID: "stack", Label: "Manage its stack", URL: objectPath("stacks", release.Name), Link: true})
	}
	return pg, err
}

func releaseHeading(r request, release appspec.Release, template string, data any) page {
	problems := r.Problems.ofStack(release.Name)
	return page{
		Title: release.Name, Parents: []link{{Text: "Releases", URL: "/releases"}},
		Badge: stackBadge(string(release.Latest().Status), problems), Problems: problems,
		Tabs: tabs(r, objectPath("releases", release.Name), "History"), Template: template, Data: data,
	}
}
