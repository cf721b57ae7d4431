package pages

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// application is a stack on the first page, and at the top of its own.
type application struct {
	stackspec.Stack
	Badge   badge
	Volumes []applicationVolume
	Routes  []ingress.RouteStatus // one for each URL
	Rate    float64               // requests per second
	// BackupAt is the oldest of the last good backups of its volumes. WithoutBackup counts those that have none.
	BackupAt      time.Time
	WithoutBackup int
	// WithoutSchedule counts the volumes that were backed up only by hand.
	WithoutSchedule int
}

type applicationVolume struct {
	Ref      string
	BackupAt time.Time // of its last good backup
}

// loadApplications is a fragment, because the leader asks the proxies for their traffic.
func loadApplications(ctx context.Context, r request) (list[*application], error) {
	stacks, errStacks := r.Client.ListStacks(ctx)
	if errStacks != nil || len(stacks) == 0 {
		return list[*application]{}, errStacks
	}
	all, err := describeApplications(ctx, r, stacks)
	return newList(r, all, func(*application) []string { return nil }), err
}

func loadApplication(ctx context.Context, r request) (*application, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil {
		return nil, err
	}
	described, err := describeApplications(ctx, r, []stackspec.Stack{stack})
	return described[0], err
}

func describeApplications(ctx context.Context, r request, stacks []stackspec.Stack) ([]*application, error) {
	routes, errRoutes := r.Client.ListRoutes(ctx)
	volumes, errVolumes := r.Client.ListVolumes(ctx, false)
	operations, errOperations := r.Client.ListVolumeOperations(ctx)
	problems := loadProblems(ctx, r)
	byService := map[string]*application{}
	all := mapped(stacks, func(s stackspec.Stack) *application {
		a := &application{Stack: s, Badge: stackBadge(string(s.Phase), problems.ofStack(s.Name))}
		for _, service := range s.Services {
			byService[service.Name] = a
		}
		return a
	})
	addRoutes(byService, routes.Routes)
	addBackups(byService, volumes, operations)
	return all, errors.Join(errRoutes, errVolumes, errOperations)
}

func addRoutes(byService map[string]*application, routes []ingress.RouteStatus) {
	isCounted := map[string]bool{} // each route has the rate of its whole service
	for _, route := range routes {
		a := byService[route.Service]
		if a == nil {
			continue
		}
		if !isCounted[route.Service] {
			isCounted[route.Service] = true
			a.Rate += route.Rate
		}
		if !slices.ContainsFunc(a.Routes, func(other ingress.RouteStatus) bool { return other.URL == route.URL }) {
			a.Routes = append(a.Routes, route)
		}
	}
}

func addBackups(byService map[string]*application, volumes []volumespec.Volume, operations []volumespec.Operation) {
	lastChecks := map[string]volumespec.Operation{} // by volume
	for _, o := range operations {
		for _, ref := range o.Volumes {
			if o.Done && o.Check != "" {
				lastChecks[ref] = o
			}
		}
	}
	for _, v := range volumes {
		if v.BackupOff && v.BackupAt.IsZero() {
			continue
		}
		users := map[*application]bool{}
		for _, service := range v.Services {
			users[byService[service]] = true
		}
		delete(users, nil)
		at := lastGoodBackup(v, lastChecks[v.Ref])
		for a := range users {
			a.addVolume(v, at)
		}
	}
}

func (a *application) addVolume(v volumespec.Volume, backupAt time.Time) {
	a.Volumes = append(a.Volumes, applicationVolume{v.Ref, backupAt})
	if isManual := v.Backups == nil && !backupAt.IsZero(); isManual {
		a.WithoutSchedule++
	}
	switch {
	case backupAt.IsZero():
		a.WithoutBackup++
	case a.BackupAt.IsZero(), backupAt.Before(a.BackupAt):
		a.BackupAt = backupAt
	}
}

// lastGoodBackup is the newest backup, or after a failed verification the newest that has passed one.
// Without a schedule, only the operation lastCheck records a verification.
func lastGoodBackup(v volumespec.Volume, lastCheck volumespec.Operation) time.Time {
	if v.Backups == nil {
		if hasFailed := lastCheck.Check.Failed() && lastCheck.CreatedAt.After(v.BackupAt); hasFailed {
			return time.Time{}
		}
		return v.BackupAt
	}
	if isDoubtful := v.Backups.VerifyError != "" || v.Backups.Last.Check.Failed(); isDoubtful {
		return v.Backups.Verified.TakenAt
	}
	return v.BackupAt
}

// isOpenable reports whether a route's URL is an address, and not a pattern.
func isOpenable(url string) bool {
	return strings.HasPrefix(url, "http") && !strings.ContainsAny(url, "* ")
}

func loadServiceRoutes(ctx context.Context, r request) ([]ingress.RouteStatus, error) {
	status, err := r.Client.ListRoutes(ctx)
	return slices.DeleteFunc(status.Routes, func(route ingress.RouteStatus) bool { return route.Service != r.name() }), err
}
