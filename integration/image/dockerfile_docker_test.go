//go:build docker

package image

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// writeIdleCompose writes a service without tasks, because only its image matters.
const writeIdleCompose = `echo 'services: {app: {build: ., deploy: {replicas: 0, update_config: {monitor: 1ms}, rollback_config: {monitor: 1ms}}}}' >compose.yaml`

// dockerfileCase has instructions that the classic builder rejects or misreads.
type dockerfileCase struct {
	instructions string
	// check is a command that succeeds in the right image.
	check string
}

func dockerfileCases() map[string]dockerfileCase {
	return map[string]dockerfileCase{
		"heredoc":  {"RUN cat > /etc/app.conf << EOF\nallow=none\nEOF\nRUN sh << 'EOF'\ntouch /ran\nEOF", "grep -q allow=none /etc/app.conf; test -e /ran"},
		"workdir":  {"USER 1000\nWORKDIR /srv/app\nUSER 0", "test $(stat -c %u /srv/app) = 1000"},
		"volume":   {"VOLUME /store\nRUN mkdir -p /store && touch /store/seed && chown -R 1000 /store", "test $(stat -c %u /store/seed) = 1000"},
		"several":  {"WORKDIR /app\nCOPY package*.json .", "test -e /app/package.json; test -e /app/package-lock.json"},
		"stage":    {"FROM lab/busybox:debian AS test\nCOPY tests /tests\nFROM base", "test ! -e /tests"},
		"optional": {"COPY optional* /opt/", "test ! -e /opt/optional"},
		"parent":   {"COPY ../version /", "grep -q 1.4.1 /version"},
	}
}

// dockerfiles builds all cases in one image, and in the full tier compares each with docker build.
func dockerfiles(t *testing.T, s *harness.Site) {
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.RootFS{Name: "busybox"}))
	h := s.Host(1)
	user := harness.User{Host: h, Dir: t.TempDir()}
	cases := dockerfileCases()
	version := harness.EngineDocker(t, h, "version", "-f", "{{.Server.Version}}")
	if strings.HasPrefix(version, "20.") {
		delete(cases, "heredoc") // its BuildKit has none
	}
	const setVersion = "echo %s >version; touch -d @315532800 version; "
	user.Expect(t, fmt.Sprintf(setVersion, "1.4.1")+"echo a >package.json; echo b >package-lock.json; chmod 750 package.json; "+writeIdleCompose, 0)
	deploy := func(instructions string) {
		dockerfile := "FROM lab/busybox:debian AS base\n" + instructions + "\n"
		harness.Must(t, os.WriteFile(filepath.Join(user.Dir, "Dockerfile"), []byte(dockerfile), 0o600))
		user.Expect(t, "shoal deploy -q cases", 0)
	}
	run := func(image, script string) string {
		return harness.EngineDocker(t, h, "run", "--rm", "--network", "none", "--entrypoint", "sh", image, "-exc", script)
	}
	defer user.Expect(t, "shoal stack rm cases", 0)

	var instructions, checks []string
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		instructions = append(instructions, cases[name].instructions)
		checks = append(checks, cases[name].check)
	}
	deploy(strings.Join(instructions, "\n"))
	run("cases-app", strings.Join(checks, "\n"))

	deploy(cases["parent"].instructions)
	user.Expect(t, fmt.Sprintf(setVersion, "1.4.2")+"shoal deploy -q cases", 0)
	run("cases-app", "grep -q 1.4.2 /version")
	user.Expect(t, "shoal deploy cases", 0, "no changes")
	if !tiertest.Full() {
		return
	}
	const list = `set +x; find / /store -xdev ! -path '/proc*' ! -path '/sys*' ! -path '/dev*' ! -name hostname ! -name hosts 2>/dev/null | sort >/dev/shm/all
		xargs stat -c '%n %u:%g %a %F' </dev/shm/all; for f in $(cat /dev/shm/all); do [ -L $f -o ! -f $f ] || md5sum $f; done`
	for name, c := range cases {
		deploy(c.instructions)
		// Debian's docker command has BuildKit's client built in.
		user.Expect(t, "DOCKER_BUILDKIT=1 /usr/bin/docker -H unix://"+h.DockerSocket()+" build --no-cache -t by-docker .", 0)
		if diff := cmp.Diff(run("by-docker", list), run("cases-app", list)); diff != "" {
			t.Errorf("%s (-docker +shoal):\n%s", name, diff)
		}
	}
}

// keptBases moves a base image and one of COPY --from, in the registry and on the engine.
func keptBases(t *testing.T, s *harness.RegistrySite) {
	const project = `printf 'ARG TAG=base\nFROM %[1]s:${TAG}\nCOPY --from=%[1]s:tool /bin/web /tool\nCOPY page /\n' >Dockerfile; ` + writeIdleCompose
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	user.Expect(t, fmt.Sprintf(project, s.Repo), 0)
	pages := 0
	// deploy changes the page, checks the version of the base, and returns the digests of both images.
	deploy := func(environment, flags, version string) string {
		t.Helper()
		pages++
		user.Expect(t, fmt.Sprintf("echo %d >page; export DOCKER_CONFIG=%s %s; shoal deploy %s kept", pages, s.Home, environment, flags), 0)
		harness.Contains(t, harness.EngineDocker(t, user.Host, "inspect", "-f", "{{.Config.Env}}", "kept-app"), "VERSION="+version)
		return user.Expect(t, `shoal service inspect -f '{{index .Spec.Labels "shoal.build.bases"}}' kept_app`, 0)
	}
	publish := func(version string) {
		push(t, s, "base", version)
		push(t, s, "tool", version+"-tool")
	}
	publish("good")
	first := deploy("", "", "good")
	harness.Contains(t, first, s.Repo+":base@sha256:", s.Repo+":tool@sha256:")

	publish("bad")
	newest := deploy("", "--pull", "bad")
	user.Expect(t, "shoal stack rollback kept", 0)
	s.DockerAs(t, "pull", "-q", s.Repo+":base")
	s.DockerAs(t, "pull", "-q", s.Repo+":tool")
	if got := deploy("", "", "good"); got != first || got == newest {
		t.Errorf("after a rollback and a pull, the bases are %s, want %s", got, first)
	}
	if tiertest.Full() {
		deploy("DOCKER_BUILDKIT=0", "", "good")
	}
	deploy("", "--pull", "bad")

	// A base that was built on the engine has no registry to pull from, so each version applies at once.
	user.Expect(t, `printf 'FROM own-base\nCOPY page /\n' >Dockerfile`, 0)
	for _, version := range []string{"good", "bad"} {
		harness.EngineDocker(t, user.Host, "tag", "local:"+version, "own-base")
		if got := deploy("", "", version); strings.Contains(got, "own-base") {
			t.Errorf("a local image is followed: %s", got)
		}
	}

	// The base of app is built by a service that follows it in the alphabet.
	const withBuiltBase = `printf 'FROM %s:base\nCOPY page /\nARG NEXT\nENV VERSION=$NEXT\n' >base.Dockerfile; printf 'FROM built-base\n' >Dockerfile
		echo 'services: {zbase: {image: built-base, build: {dockerfile: base.Dockerfile, args: [NEXT]}, deploy: {replicas: 0}}}' >base.yaml`
	user.Expect(t, fmt.Sprintf(withBuiltBase, s.Repo), 0)
	deploy("NEXT=first", "-d -c compose.yaml -c base.yaml", "first")
	deploy("NEXT=second", "-d --pull", "second")
	user.Expect(t, "shoal stack rm kept", 0)
}
