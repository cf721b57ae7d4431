//go:build docker

package install

import (
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const registryLogin = "--username " + harness.RegUser + " --password " + harness.RegPassword

const project = `mkdir -p app/docs app/many
echo kept >app/docs/keep.md; echo dropped >app/docs/drop.md; ln -s docs/keep.md app/link; touch app/empty
seq 1000000 >app/large; for i in $(seq 300); do echo $i >app/many/$i; done
printf 'Dockerfile\ndocs\n!docs/keep.md\n' >app/.dockerignore
echo s3cret >token
cat >app/Dockerfile <<END
FROM $BASE
ARG TARGETOS
ENV OS=\$TARGETOS
COPY . /app/
COPY --chmod=751 empty /mode
RUN --mount=type=cache,target=/cache ["web", "echo", "cached"]
RUN --mount=type=secret,id=key,required=true ["web", "cat", "/run/secrets/key"]
END
cat >compose.yaml <<END
services: {web: {build: {context: app, secrets: [{source: token, target: key}]}}}
secrets: {token: {file: token}}
END`

// The classic builder cannot build this with the containerd image store.
const otherPlatform = `shoal stack deploy -c - cross <<END
services:
  app: &app
    platform: linux/s390x
    deploy: {replicas: 0}
    build: {context: app, dockerfile_inline: "FROM scratch\nWORKDIR /app\nCOPY empty ."}
  worker: *app
END
docker image inspect --format 'built for {{.Architecture}}' cross-worker`

func TestBuildKit(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]lab.HostConfig{
		"installed": {}, "newest": {Engine: "newest"}, "containerd": {Engine: "newest", ContainerdStore: true},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "newest" {
				tiertest.FullOnly(t)
			}
			buildWithBuildKit(t, config)
		})
	}
}

func buildWithBuildKit(t *testing.T, config lab.HostConfig) {
	const deploy = "shoal stack deploy --quiet -c compose.yaml shop"
	binary, home := harness.ShoalBin(t), t.TempDir()
	l := lab.ForTest(t, lab.Config{Hosts: 1, Shoal: binary, PerHost: []lab.HostConfig{config}})
	loadWeb(t, l)
	harness.Must(t, l.FormShoal(t.Context(), 1))
	registry, err := l.Host(1).StartRegistry(t.Context(), harness.RegUser, harness.RegHash)
	harness.Must(t, err)
	h := shell{t, func(script string) (string, error) {
		return l.Host(1).Run(t.Context(), "env", "-C", home, "DOCKER_CONFIG="+home, "BASE="+registry.Addr+"/base:1",
			"bash", "-euc", "exec 2>&1; shoal() { "+binary+` "$@"; }`+"\n"+script)
	}}
	h.succeeds("docker login " + registryLogin + " " + registry.Addr + " && docker tag web:1 $BASE && docker push -q $BASE")
	// BuildKit in Engine 20.10 has no heredocs, and does not trust the registry's private CA, so the engine must pull the base.
	recent := !strings.HasPrefix(h.succeeds("docker version --format {{.Server.Version}}"), "20.")
	h.succeeds("docker rmi $BASE")
	h.succeeds(project)
	h.succeeds(deploy+" --quiet=false", "RUN --mount=type=cache")
	h.succeeds(`task=$(docker ps --quiet --filter name=shop_web)
		docker cp $task:/app copy && docker cp $task:/mode mode && test $(stat -c %a mode) = 751
		diff --recursive --no-dereference --exclude Dockerfile --exclude drop.md app copy
		test ! -e copy/Dockerfile; test ! -e copy/docs/drop.md; test -z "$(shoal secret ls --quiet)"
		docker inspect --format '{{.Config.Env}}' $task`, "OS=linux")

	h.succeeds(otherPlatform, "building image cross-app, cross-worker", "built for s390x")

	before := h.succeeds("docker ps --quiet")
	h.succeeds(deploy)
	if h.succeeds("docker ps --quiet") != before {
		t.Error("an unchanged build replaced the task")
	}
	if recent {
		h.succeeds(`printf 'COPY <<EOF /note\nfrom a heredoc\nEOF\n' >>app/Dockerfile && `+deploy+" && shoal exec shop_web.1 web cat /note", "from a heredoc")
	}
	h.fails(`echo 'RUN ["web", "cat", "/absent"]' >>app/Dockerfile && `+deploy, "The last lines of the build", "no such file")
	h.fails(`echo 'services: {web: {build: {context: app, no_cache: true}}}' >compose.yaml && sed -i /absent/d app/Dockerfile && shoal stack deploy -c compose.yaml --quiet other`, "secret key")
}
