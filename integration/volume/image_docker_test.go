//go:build docker

package volume

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestImageVolumes runs on an engine without subpaths, and on the newest.
func TestImageVolumes(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 1, lab.HostConfig{Engine: "installed"}, lab.HostConfig{Engine: "newest"})
	scenarios := harness.Scenarios{}
	hosts := s.Hosts()[:2]
	if !tiertest.Full() {
		hosts = hosts[1:]
	}
	for _, h := range hosts {
		harness.BuildVolumeImage(t, h)
		on := func(scenario func(*testing.T, imageStack), name string) {
			scenarios[name+"-"+h.Name] = func(t *testing.T, s *harness.Site) { scenario(t, imageStack{s, h, name + h.Name, "/db/data/seed"}) }
		}
		on(volumeBelowIsKept, "below")
		on(volumeOutsideIsTracked("/db/data/old"), "above")
		on(volumeBelowASharedOneIsTracked, "shared")
	}
	scenarios["beside"] = func(t *testing.T, s *harness.Site) {
		volumeOutsideIsTracked("/data")(t, imageStack{s, s.Host(2), "beside", "/db/data/seed"})
	}
	prepareDefaults(t, s)
	maps.Copy(scenarios, harness.Scenarios{"NoVolumesKey": withoutVolumesKey, "ProjectDirectory": projectDirectory, "CodeInAVolume": codeInAVolume})
	scenarios["NewDatabaseWithReplicas"] = newDatabaseWithReplicas
	s.Parallel(t, scenarios)
	t.Run("GoodCases", func(t *testing.T) { goodCases(t, s) })
}

// imageStack has the service "db" with harness.VolumeImage, and the volume "data".
type imageStack struct {
	*harness.Site
	host *lab.Host
	name string
	// required is a file without which the service is unhealthy.
	required string
}

func (s imageStack) service() string { return s.name + "_db" }

// deploy returns the output and the warnings.
func (s imageStack) deploy(t *testing.T, mount, volume string) string {
	t.Helper()
	file := writeTo(t, t.TempDir(), "compose.yaml", fmt.Sprintf(`
services:
  db:
    image: %s
    volumes: [%s]
    healthcheck: {test: [CMD, /bin/cat, %s], interval: 1s, retries: 10}
    deploy: {placement: {constraints: [node.hostname==%s]}, update_config: {monitor: 1s}}
volumes:
  data: %s
`, harness.VolumeImage, mount, s.required, s.host.Name, volume))
	return s.shoal(t, "stack deploy --resolve-image never -c "+file+" "+s.name)
}

func (s imageStack) shoal(t *testing.T, line string) string {
	t.Helper()
	return harness.User{Host: s.Host(1), Dir: t.TempDir()}.Expect(t, "shoal "+line+" 2>&1", 0)
}

func (s imageStack) inside(t *testing.T, script string) string {
	t.Helper()
	return s.InRootOf(t, s.host, s.service(), script)
}

func volumeBelowIsKept(t *testing.T, s imageStack) {
	const mount, claim = "{type: volume, source: data, target: /db, volume: {nocopy: true}}", "{x-claim: {access: node}}"
	out := s.deploy(t, mount, claim)
	harness.Contains(t, s.inside(t, "stat -c %u:%g:%a db/data && cat db/data/seed"), "999:998:750", "seed")
	s.inside(t, "echo first >db/data/table")
	s.shoal(t, "volume snapshot create "+s.name+"_data one")
	s.inside(t, "echo second >db/data/table")
	s.required = "/db/data/table"
	out += s.deploy(t, mount, claim)
	harness.Contains(t, s.inside(t, "cat db/data/table"), "second")
	harness.Contains(t, s.shoal(t, "run "+s.service()+" /bin/cat /db/data/table"), "second")
	s.shoal(t, "volume snapshot restore "+s.name+"_data one")
	s.Converged(t, s.Host(1), s.service(), 1)
	harness.Contains(t, s.inside(t, "cat db/data/table"), "first")
	s.shoal(t, "secret create "+s.name+" "+writeTo(t, t.TempDir(), "password", "correct horse"))
	s.shoal(t, "volume repository create "+s.name+" --allow-local --password-secret "+s.name+" --repo "+filepath.Join(t.TempDir(), "repository"))
	s.shoal(t, "volume backup "+s.name+"_data --repo "+s.name)
	s.shoal(t, "volume verify --start "+s.name+"_data --repo "+s.name)
	out += s.shoal(t, "volume ls --trash")
	if regexp.MustCompile(s.service() + `\S*-anonymous`).MatchString(out) {
		t.Errorf("kept data is reported:\n%s", out)
	}
}

func volumeOutsideIsTracked(target string) func(*testing.T, imageStack) {
	return func(t *testing.T, s imageStack) {
		s.deploy(t, "data:"+target, "{}")
		s.inside(t, "mkdir db/data/18 && echo row | tee db/data/18/table >db/data/18/index")
		s.shoal(t, "service update --force "+s.service())
		harness.Contains(t, s.inside(t, "cat db/data/18/table"), "row")
		if target == "/data" { // without the container that had the data
			s.shoal(t, "stack rm "+s.name)
		}
		s.deploy(t, "data:/db/data", "{}")
		harness.Contains(t, s.inside(t, "cat db/data/18/table db/data/seed"), "row", "seed")
	}
}

func volumeBelowASharedOneIsTracked(t *testing.T, s imageStack) {
	s.deploy(t, "data:/db", "{x-volume: {shareable: true}}")
	s.inside(t, "echo row >db/data/table")
	s.shoal(t, "service rm "+s.service())
	anonymous := s.service() + "-1-db-data"
	harness.WaitFor(t, "the volume to be removable", func() (string, bool) {
		out, code := harness.ExitCode(t, s.Host(1), "volume", "rm", anonymous)
		return out, code == 0
	})
	s.shoal(t, "volume undelete "+anonymous+" --as "+s.name+"_saved")
	s.deploy(t, "data:/db/data", "{external: true, name: "+s.name+"_saved}")
	harness.Contains(t, s.inside(t, "stat -c %u:%g:%a db/data && cat db/data/table"), "999:998:750", "row")
}
