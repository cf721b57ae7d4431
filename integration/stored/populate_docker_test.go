//go:build docker

package stored

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"shoal/integration/harness"
)

const (
	levelTeams  = 4
	levelImages = 5

	repositoryPath = "/mnt" // on both hosts

	createService = "shoal service create -q --no-resolve-image --update-monitor 100ms "
	onWorker      = "--constraint node.role==worker "
)

// populate makes the release store every kind of object that it has. The objects are few, because encrypted files do not compress.
func (r *recorder) populate() {
	steps := []struct {
		level int
		add   func()
	}{
		{1, r.addServices},
		{LevelRoutes, r.addRoutes},
		{LevelHistory, r.addRequests},
		{LevelVolumes, r.addPolicies},
		{LevelRoutes, r.addFailures},
		{LevelVolumes, r.addVolumes},
		{LevelLogin, r.addLogin},
		{levelTeams, r.addProvider},
		{levelTeams, r.addGitSource},
		{levelTeams, r.addDisk},
		{levelImages, r.addRegistry},
		{LevelHistory, r.addLogs},
		{LevelHistory, r.saveFigures},
	}
	for i, step := range steps {
		if r.Level >= step.level {
			step.add()
			r.t.Logf("step %d of %d is done", i+1, len(steps))
		}
	}
}

func (r *recorder) deploy(stack, compose string) {
	r.t.Helper()
	r.run("echo %s | shoal stack deploy --resolve-image never -c - %s", harness.Quoted(compose), stack)
}

func (r *recorder) addServices() {
	r.run(`shoal network create --attachable front
printf first | shoal secret create password -
printf %q | shoal secret set -d password -
printf 'color=blue' | shoal config create settings -
printf old | shoal config create obsolete -
shoal node update --label-add zone=a %s`, RepositoryPassword, r.worker.Name)
	r.run(createService+"--name web --mode global --network front -p 8080:8080 --secret password --config settings -e VERSION=1 %s", harness.Image)
	for step := range 2 {
		r.deploy("shop", fmt.Sprintf(`services: {app: {image: %q, deploy: {labels: {step: "%d"}, replicas: 0}}}`, harness.Image, step))
	}
	harness.Docker(r.t, r.worker, "run", "-d", "--name", "standalone", "--network", "front", harness.Image)
	r.run(`curl -fsS --unix-socket %s -H 'X-Shoal-Request: once' --json '{"Name":"once","Data":"YQ=="}' http://shoal/configs/create`, r.manager.ShoalSocket())
}

const chart = `mkdir -p "$1/templates"
printf 'apiVersion: v2\nname: hello\nversion: 1.0.0\n' >"$1/Chart.yaml"
echo 'greeting: hello' >"$1/values.yaml"
echo 'services: {web: {image: "web:1", environment: ["GREETING={{.Values.greeting}}"], deploy: {replicas: 0}}}' >"$1/templates/compose.yaml"
shoal app install hello --resolve-image never --set greeting=hi "$1"`

func (r *recorder) addPolicies() {
	r.run("set %s\n%s", r.t.TempDir(), chart)
	r.run(createService+"--name scaled -p 8081:8080 --autoscale connections=100,min=1,max=1 %s", harness.Image)
	r.run("shoal service scale -d scaled=2")
	r.await("shoal service inspect -f '{{.Spec.Mode.Replicated.Replicas}}' scaled", "1")
	r.run("shoal service create -d --no-resolve-image --name report --mode replicated-job --schedule @yearly %s echo done", harness.Image)
	r.run("shoal job run --wait report; shoal token create -q --role deployer --stack shop ci")
}

// volumeContent is written to the directory $1.
const volumeContent = `cd "$1"; mkdir -m 750 tables; echo 'order 4711' >tables/orders; chmod 640 tables/orders
ln -s tables/orders latest; echo start >sparse; truncate -s 1M sparse; : >empty; sync -f .`

func (r *recorder) addVolumes() {
	r.run("shoal volume class create --driver directory --reclaim trash files; shoal volume create --class files --label team=shop data")
	r.run(createService+onWorker+"--name db --mount source=data,target=/data %s", harness.Image)
	pid := harness.EngineDocker(r.t, r.worker, "inspect", "-f", "{{.State.Pid}}", r.ContainerOf(r.t, r.worker, "db"))
	data := "/proc/" + pid + "/root/data"
	harness.OnHost(r.t, r.worker, "set %s\n%s\ncp -a %[1]s %[3]s/expected/data", data, volumeContent, r.dir)
	r.run("shoal volume snapshot create data before")
	repository := "--password-secret password --repo " + repositoryPath
	if r.Level >= LevelRoutes {
		r.run("shoal volume repository create offsite %s", repository)
		repository = "--repo offsite"
	}
	r.run("shoal volume backup data %s", repository)
	r.run(`curl -fsS --unix-socket %s -o expected/backups.json --json '{"Repository":{"URL":%q,"PasswordSecret":"password"}}' http://shoal/shoal/v1/volume-backups`,
		r.manager.ShoalSocket(), repositoryPath)
}

func (r *recorder) addRoutes() {
	r.run("shoal route settings --traefik-labels")
	r.run(createService+onWorker+"--name site --route site.test:8080,tls=internal --route plain.test:8080,tls=off -e FAIL_PERCENT=50 "+
		"--label traefik.enable=true --label 'traefik.http.routers.site.rule=Host(`traefik.test`)' "+
		"--label traefik.http.services.site.loadbalancer.server.port=8080 %s", harness.Image)
	r.await("curl -ksS -m 5 -o /dev/null -w '%{certs}' --resolve site.test:443:127.0.0.1 https://site.test/", "BEGIN CERTIFICATE")
	r.StartWebhook(r.t).Add(r.t, r.manager)
}

// addFailures leaves one problem open. Another ends when the tokens are confirmed after the restore.
func (r *recorder) addFailures() {
	r.run("shoal service create -d --no-resolve-image --name broken --mode replicated-job --schedule @yearly --restart-condition none %s exit 3", harness.Image)
	r.run("! shoal job run --wait broken")
	r.await("shoal service failures broken", " failed: ") // releases name the run by its number or its ID
	if r.Level >= levelTeams {
		r.await("shoal problems -o json", "job.failed")
	}
}

func (r *recorder) logIn(dir, variables, flags string) {
	l := Login{Dir: dir, Host: "tcp://" + harness.At(r.manager.Addr, 2377)}
	if r.Level >= LevelHistory {
		l.Name = "production"
		flags += " --name " + l.Name
	}
	r.run(`%s; unset SHOAL_HOST; echo "$token" | DOCKER_CONFIG=$PWD/%s shoal login %s %s`, variables, dir, flags, l.Host)
	var file struct {
		Token    string
		Contexts []struct{ Token string }
	}
	harness.Must(r.t, json.Unmarshal(readFile(r.t, r.dir, dir, "shoal-login.json"), &file))
	l.Token = file.Token
	if len(file.Contexts) > 0 {
		l.Token = file.Contexts[0].Token
	}
	r.facts.Logins = append(r.facts.Logins, l)
}

func (r *recorder) addLogin() {
	r.logIn("client", "token=$(shoal token create -q --role viewer ada)", "")
}

func (r *recorder) addProvider() {
	var caFile string
	issuer := harness.StartIssuer(r.t, func(h http.Handler) (url string) {
		url, caFile = r.ServeTLS(r.t, h)
		return url
	})
	r.run("shoal provider create --gitlab --ca-file %s --issuer %s gitlab", caFile, issuer.URL)
	r.run("shoal provider allow --claim project_id=4711 --role deployer --stack shop gitlab")
	r.run("shoal quota set --stack shop --memory 256M --default-limit-memory 64M shop")
	caHash, audience, _ := strings.Cut(r.run("shoal provider ls --format {{.CAHash}},{{.ClientID}}"), ",")
	token := issuer.IDToken(audience, time.Hour, `"sub":"job","project_path":"acme/shop","project_id":"4711","pipeline_id":"9","user_login":"dev"`)
	r.logIn("pipeline", "export SHOAL_ID_TOKEN="+token, "--provider gitlab --ca-hash "+caHash)
}

func (r *recorder) addGitSource() {
	repo := harness.NewRepository(r.t)
	commit := repo.Push(r.t, "Add the blog", `echo 'services: {web: {image: "web:1", deploy: {replicas: 0}}}' >compose.yaml
echo 'services: {web: {environment: [OVERRIDE=1]}}' >compose.override.yaml`)
	url, caFile := r.ServeTLS(r.t, repo.Handler(r.t, "a-token"))
	r.run("printf a-token | shoal secret create git-token -; shoal git add --secret git-token --ca-file %s blog %s/shop.git", caFile, url)
	r.await("shoal git ls --format {{.Commit}}:{{.Status}}", commit+":deployed")
}

func (r *recorder) addDisk() {
	r.DeployLoopDriver(r.t, "")
	r.run("shoal volume class create --driver csi --plugin loop --fs-type xfs cloud; shoal volume create --class cloud --size 320M notes")
	r.run(createService + onWorker + "--name notes --mount type=cluster,source=notes,target=/data " + harness.Image)
}

func (r *recorder) addRegistry() {
	registry, err := r.manager.StartRegistry(r.t.Context(), harness.RegUser, harness.RegHash)
	harness.Must(r.t, err)
	image := registry.Addr + "/team/web:1"
	r.run(`export DOCKER_HOST=unix://%s DOCKER_CONFIG=%s
echo %s | docker login -u %s --password-stdin %s; docker tag %s %s; docker push %[7]s
echo %[3]s | shoal registry login --username %[4]s %[5]s`,
		r.manager.DockerSocket(), r.t.TempDir(), harness.RegPassword, harness.RegUser, registry.Addr, harness.Image, image)
	r.run(`echo 'services: {web: {image: %q, x-image-update: notify, deploy: {replicas: 0}}}' | shoal stack deploy -c - followed; shoal image ls`, image)
}

// addLogs saves the log of a removed service on the worker.
func (r *recorder) addLogs() {
	r.run("shoal service create -d --no-resolve-image --name talker "+onWorker+"%s web talk 40 5", harness.Image)
	r.await("shoal logs --raw talker | wc -l", "5")
	r.run("shoal service rm talker")
	r.AwaitEmpty(r.t, "talker")
	r.run("shoal logs --since 1h --raw --timestamps talker >expected/talker.log")
}

// addRequests sends requests through the worker's proxy. Half of them fail.
func (r *recorder) addRequests() {
	r.await("curl -sS -m 5 -H 'Host: plain.test' http://"+r.worker.Addr, "version")
	r.run("for i in $(seq 12); do curl -sS -m 5 -H 'Host: plain.test' -H \"X-Request-Id: request-$i\" http://%s; done", r.worker.Addr)
	r.requestsEndedAt = time.Now()
}

// saveFigures stores those of whole minutes that have passed, which do not change any more.
func (r *recorder) saveFigures() {
	const delay = 20 * time.Second // until a sample is written
	until := r.requestsEndedAt.UTC().Truncate(time.Minute).Add(time.Minute)
	harness.Hold(r.t, time.Until(until.Add(delay)))
	query := fmt.Sprintf("?since=%s&until=%s", until.Add(-30*time.Minute).Format(time.RFC3339), until.Format(time.RFC3339))
	r.saveResponse("figures.json", "/shoal/v1/usage/figures"+query+"&step=1m")
	r.saveResponse("requests.json", "/shoal/v1/usage/requests"+query)
}
