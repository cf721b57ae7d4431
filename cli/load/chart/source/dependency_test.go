package source

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/downloader"
	"helm.sh/helm/v4/pkg/getter"
)

// tree lists the subcharts of the chart at path, such as "db-1.0.0/common-1.0.0".
func tree(t *testing.T, path string) string {
	t.Helper()
	c, err := load(path)
	ok(t, err)
	var names []string
	var walk func(prefix string, c *helmchart.Chart)
	walk = func(prefix string, c *helmchart.Chart) {
		for _, sub := range c.Dependencies() {
			name := prefix + sub.Name() + "-" + sub.Metadata.Version
			names = append(names, name)
			walk(name+"/", sub)
		}
	}
	walk("", c)
	slices.Sort(names)
	return strings.Join(names, " ")
}

func wantTree(t *testing.T, path, want string) {
	t.Helper()
	if got := tree(t, path); got != want {
		t.Errorf("%s has the subcharts %q, want %q", path, got, want)
	}
}

func TestUpdateResolvesRangesAndBuildHonorsTheLock(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0", "1.1.0", "1.2.0-rc.1", "2.0.0")
	url := serve(t, publicFiles())
	writeChart(t, "shop", "1.0.0", "name: db, version: ^1.0, repository: '"+url+"'")
	ok(t, UpdateDependencies(t.Context(), "shop", Options{}))
	wantTree(t, "shop", "db-1.1.0")
	lock := read(t, "shop/Chart.lock")

	publish(t, "db", nil, "1.3.0")
	ok(t, os.RemoveAll("shop/charts"))
	ok(t, BuildDependencies(t.Context(), "shop", Options{}))
	wantTree(t, "shop", "db-1.1.0")
	if read(t, "shop/Chart.lock") != lock {
		t.Error("build changed Chart.lock")
	}
	ok(t, UpdateDependencies(t.Context(), "shop", Options{}))
	wantTree(t, "shop", "db-1.3.0")

	writeChart(t, "shop", "1.0.0", "name: db, version: ^2.0, repository: '"+url+"'")
	refused(t, BuildDependencies(t.Context(), "shop", Options{}), "Chart.lock does not match Chart.yaml")
	list, err := Dependencies("shop")
	if err != nil || list[0].Status != "wrong version" {
		t.Errorf("Dependencies = %v, %v", list, err)
	}
	_, err = Package("shop", PackageOptions{})
	refused(t, err, "shoal app dependency update shop")
}

func TestLockFilesAreInterchangeableWithHelm(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0")
	o := Options{RepositoryConfig: "helm/repositories.yaml", RepositoryCache: "helm/cache"}
	ok(t, AddRepository(t.Context(), "acme", serve(t, publicFiles()), false, o))
	writeChart(t, "common", "0.1.0")
	writeChart(t, "shop", "1.0.0", "name: db, version: 1.x, repository: '@acme', alias: a, condition: a.enabled",
		"name: common, version: '>=0.1.0', repository: 'file://../common'")
	helm := downloader.Manager{
		Out: io.Discard, ChartPath: "shop", Getters: getter.Getters(), SkipUpdate: true,
		RepositoryConfig: o.RepositoryConfig, RepositoryCache: o.RepositoryCache, ContentCache: t.TempDir(),
	}
	ok(t, UpdateDependencies(t.Context(), "shop", o))
	ok(t, helm.Build())
	ok(t, os.Remove("shop/Chart.lock"))
	ok(t, helm.Update())
	ok(t, BuildDependencies(t.Context(), "shop", o))
}

func TestNestedLocalDependenciesChangeOnlyTheParent(t *testing.T) {
	setup(t)
	writeChart(t, "common", "0.1.0")
	writeChart(t, "db", "1.0.0", "name: common, version: 0.x, repository: 'file://../common'")
	writeChart(t, "shop", "1.0.0", "name: db, version: 1.x, repository: 'file://../db', alias: a",
		"name: db, version: ^1, repository: 'file://../db', alias: b")
	before := snapshot(t, "db")
	ok(t, locateError(t, "shop", Options{DependencyUpdate: true}))
	wantTree(t, "shop", "db-1.0.0 db-1.0.0/common-0.1.0")
	if !maps.Equal(before, snapshot(t, "db")) {
		t.Error("the dependency's directory changed")
	}
	before = snapshot(t, "shop")
	ok(t, UpdateDependencies(t.Context(), "shop", Options{}))
	if !maps.Equal(before, snapshot(t, "shop")) {
		t.Error("a second update changed the chart")
	}

	// An archive that the dependency has vendored gives way to the current source.
	ok(t, UpdateDependencies(t.Context(), "db", Options{}))
	writeChart(t, "common", "0.2.0")
	ok(t, UpdateDependencies(t.Context(), "shop", Options{}))
	wantTree(t, "shop", "db-1.0.0 db-1.0.0/common-0.2.0")
}

func TestTwoVersionsOfOneChartSurvivePackaging(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0", "2.0.0")
	url := serve(t, publicFiles())
	writeChart(t, "shop", "1.0.0", "name: db, version: 1.x, alias: old, repository: '"+url+"'", "name: db, version: 2.x, alias: new, repository: '"+url+"'")
	ok(t, UpdateDependencies(t.Context(), "shop", Options{}))
	path, err := Package("shop", PackageOptions{})
	ok(t, err)
	wantTree(t, path, "db-1.0.0 db-2.0.0")
}

func TestFailedUpdateChangesNothing(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0")
	url := serve(t, publicFiles())
	stalled := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	writeChart(t, "common", "0.1.0")
	writeChart(t, "a", "1.0.0", "name: b, repository: 'file://../b'")
	writeChart(t, "b", "1.0.0", "name: a, repository: 'file://../a'")
	for dependency, want := range map[string]string{
		"name: a, repository: 'file://../a'":                 "dependency cycle: a -> b -> a",
		"name: shop, repository: 'file://.'":                 "dependency cycle: shop -> shop",
		"name: x, repository: 'file://../common'":            "has common 0.1.0, but x",
		"name: x, repository: 'file://../missing'":           "missing",
		"name: x, repository: '" + url + "'":                 "has no chart x",
		"name: db, version: 3.x, repository: '" + url + "'":  `no version of db that matches "3.x"`,
		"name: db, version: many, repository: '" + url + "'": "invalid version",
		"name: x, repository: '" + stalled + "'":             "did not respond in time",
		"name: x, repository: '@nobody'":                     "shoal app repo add nobody",
		"name: x, repository: stable":                        "invalid repository",
		"name: x":                                            "it has no repository",
	} {
		writeChart(t, "shop", "1.0.0", "name: common, repository: 'file://../common'", dependency)
		before, o := snapshot(t, "."), Options{}
		if strings.Contains(dependency, stalled) {
			o.stallTimeout = 20 * time.Millisecond
		}
		refused(t, UpdateDependencies(t.Context(), "shop", o), want)
		if !maps.Equal(before, snapshot(t, ".")) {
			t.Errorf("%s: files changed", dependency)
		}
	}
}

func TestCancellationStopsADownload(t *testing.T) {
	setup(t)
	for _, scheme := range []string{"http", "oci"} {
		ctx, cancel := context.WithCancel(t.Context())
		url := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			cancel()
			<-r.Context().Done()
		}))
		writeChart(t, "shop", "1.0.0", "name: db, repository: '"+strings.Replace(url, "http", scheme, 1)+"'")
		if err := UpdateDependencies(ctx, "shop", Options{stallTimeout: time.Hour}); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v, want cancellation", scheme, err)
		}
	}
}

func TestLoginIsRefusedForDependenciesOnTwoHosts(t *testing.T) {
	setup(t)
	a, b := serve(t, http.NotFoundHandler()), serve(t, http.NotFoundHandler())
	writeChart(t, "shop", "1.0.0", "name: a, repository: '"+a+"'", "name: b, repository: '"+b+"'")
	refused(t, UpdateDependencies(t.Context(), "shop", Options{Username: "user", Password: "secret"}), "--username is ambiguous")
}

func TestPackageIsReproducible(t *testing.T) {
	setup(t)
	var dependencies []string
	for _, name := range []string{"a", "b", "c", "d"} {
		writeChart(t, name, "1.0.0")
		dependencies = append(dependencies, "name: "+name+", repository: 'file://../"+name+"'")
	}
	writeChart(t, "shop", "1.0.0", dependencies...)
	archives := map[string]bool{}
	for i := range 5 {
		ok(t, os.RemoveAll("shop/Chart.lock"))
		ok(t, UpdateDependencies(t.Context(), "shop", Options{}))
		ok(t, os.Chtimes("shop/values.yaml", time.Time{}, time.Unix(int64(i), 0)))
		path, err := Package("shop", PackageOptions{Destination: "out", Version: "2.0.0", AppVersion: "7"})
		ok(t, err)
		archives[read(t, path)] = true
	}
	c, err := load(filepath.Join("out", "shop-2.0.0.tgz"))
	ok(t, err)
	if len(archives) != 1 || c.AppVersion() != "7" {
		t.Errorf("got %d different archives with appVersion %q", len(archives), c.AppVersion())
	}
	_, err = Package("shop", PackageOptions{Version: "../x"})
	refused(t, err, "invalid --version")
}
