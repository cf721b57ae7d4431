package inprocess

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"shoal/api/route"
	"shoal/integration/harness"
)

// plantedStack has the password PW wherever a compose file can have one, and the variable WORD in a few places.
const plantedStack = `
services:
  web:
    image: web:1
    entrypoint: [serve, PW]
    command: [--requirepass, PW, "${WORD}"]
    environment: {STRIPE_SK: PW, NOTE: "${WORD}"}
    labels: {backup.password: PW}
    annotations: {note: PW}
    healthcheck: {test: [CMD, check, PW, ok], interval: 10ms}
    logging: {driver: splunk, options: {splunk-url: PW}}
    post_start: [{command: [setup, PW], environment: {A: PW}}]
    pre_stop: [{command: [flush, PW]}]
    configs: [site]
    secrets: [key]
    networks: [back]
    volumes: ["data:/data", "share:/share"]
    x-route: {host: view.test, port: 80, tls: "off", port_check: "off", set_header: {Authorization: "Bearer PW"}, canary_cookie: "beta:PW"}
    deploy:
      replicas: 0
      update_config: {monitor: 10ms}
      labels:
        note: PW
        shoal.route: "label.test:80,tls=off,port_check=off,add_header=X-Key:PW"
  probed:
    image: web:1
    pre_start: [{command: [migrate, PW], environment: {A: PW}, per_replica: true}]
    x-probes:
      startup: {exec: [check, PW]}
      liveness: {http: {port: 80, path: "/health?key=PW", headers: {X-Key: PW}}}
    deploy:
      replicas: 0
      update_config: {monitor: 10ms}
      labels:
        traefik.enable: "true"
        traefik.http.routers.web.rule: Host("traefik.test")
        traefik.http.routers.web.middlewares: key
        traefik.http.middlewares.key.headers.customrequestheaders.X-Key: PW
        traefik.http.services.web.loadbalancer.server.port: "80"
  scaled:
    image: web:1
    command: [serve, PW]
    environment: {STRIPE_SK: PW}
    labels: {backup.password: PW}
    healthcheck: {test: [CMD, check, PW, ok], interval: 10ms}
    deploy:
      update_config: {monitor: 10ms}
      x-autoscale: {min: 1, max: 2, http: {url: "http://127.0.0.1:1/queue?key=PW", target: 1}, webhook: "http://127.0.0.1:1/PW"}
networks:
  back: {labels: {note: PW}, driver_opts: {note: PW}}
volumes:
  data:
    labels: {note: PW}
    x-claim: {quiesce: {pre: "dump PW", post: [resume, PW]}}
  share: {labels: {note: PW}, driver_opts: {type: cifs, device: //nas/share, o: "password=PW"}}
configs:
  site: {content: PW, labels: {note: PW}}
secrets:
  key: {file: KEY, labels: {note: PW}}
`

// planted returns the arguments that deploy or plan plantedStack.
func (u user) planted(password string) string {
	file := strings.NewReplacer("PW", password, "KEY", u.save("key", password)).Replace(plantedStack)
	return "-c " + u.save("compose.yaml", file) + " --env-file " + u.save("prod.env", "WORD=var-"+password) + " --trust-checkout shop"
}

// in returns the same user for a subtest.
func (u user) in(t *testing.T) user { return user{t, u.env} }

func hasNoPassword(t *testing.T, source, text string) {
	t.Helper()
	for _, form := range []string{"hunter", base64.StdEncoding.EncodeToString([]byte("hunter"))} {
		if i := strings.Index(text, form); i >= 0 {
			t.Errorf("%s has a password: %s", source, text[max(0, i-200):min(len(text), i+50)])
		}
	}
}

// socketClient sends all requests to a socket.
func socketClient(path string) *http.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: harness.Patience}
}

// respond returns the status and the body of a response.
func respond(t *testing.T, client *http.Client, method, target, token string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, target, nil)
	harness.Must(t, err)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(r)
	harness.Must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	harness.Must(t, err)
	return response.Status + " " + string(body)
}

func TestViewersAndPlansShowNoPassword(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 0)
	m := c.machines[0]
	browser := m.enableDashboard()
	c.awaitNodes(m, 1, 0)
	admin := m.admin(t)
	token := strings.TrimSpace(admin.must("token create -q --role viewer vic"))
	viewer := m.remoteUser(t)
	viewer.env["SHOAL_TOKEN"] = token

	notifications := make(chan string, 100)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		notifications <- string(body)
	}))
	defer webhook.Close()
	admin.must("route settings --traefik-labels")
	admin.must("notify add --delay 1s hook " + webhook.URL)

	const deploy = "stack deploy --resolve-image never "
	for _, password := range []string{"hunter-one", "hunter-two"} {
		files := admin.planted(password)
		for _, format := range []string{"", "-o json "} {
			hasNoPassword(t, "a plan", admin.must(deploy+"--dry-run "+format+files, "shop_web"))
		}
		hasNoPassword(t, "a deploy", admin.must(deploy+files))
	}
	broken := "services: {job: {image: 'web:1', post_start: [{command: [setup, hunter-three, exit, '3']}], deploy: {restart_policy: {condition: none}}}}"
	hasNoPassword(t, "a failed deploy", admin.refused(admin.deployLine("broken", broken)+" --atomic=false", "exit code 3"))

	t.Run("Pipeline", func(t *testing.T) {
		admin := m.admin(t)
		next := admin.planted("hunter-three")
		for _, line := range []string{
			"stack diff shop", "stack diff " + next, "stack plan --resolve-image never " + next, "stack rollback --dry-run shop", "service diff shop_web",
			"env set --dry-run shop WORD=hunter-four", "stack history shop", "service history shop_web", "stack services shop", "stack ps shop",
			"service ls", "history", "audit",
		} {
			for _, format := range []string{"", " -o json"} {
				out, _ := admin.try(line + format)
				if !strings.Contains(out, "shop") && !strings.Contains(out, "web:1") {
					t.Errorf("shoal %s%s has no result:\n%s", line, format, out)
				}
				hasNoPassword(t, "shoal "+line+format, out)
			}
		}
		admin.must("stack diff shop", "+ environment: STRIPE_SK=(hidden) (changed)", "+ entrypoint: serve (hidden) (changed)")
		admin.must("stack diff --show-values shop", "+ environment: STRIPE_SK=hunter-two")
		admin.must("service diff --show-values shop_web", "+ environment: STRIPE_SK=hunter-two")
		admin.refused("stack plan --show-values --resolve-image never "+next, "STRIPE_SK=hunter-three", "NOTE=(hidden) (changed)")
		hasNoPassword(t, "the daemon's log", m.log(1<<22))
	})

	task := strings.TrimSpace(admin.must("service ps -q -f desired-state=running shop_scaled"))
	failed := strings.Fields(admin.must("service ps -q broken_job"))[0]
	services := []string{"shop_web", "shop_probed", "shop_scaled", "broken_job"}
	names := map[route.Resource][]string{
		route.Stacks: {"shop", "broken"}, route.Tasks: {task, failed}, route.Containers: {"shop_scaled.1"},
		route.Networks: {"shop_back"}, route.Volumes: {"shop_data"}, route.Configs: {"shop_site"}, route.Secrets: {"shop_key"},
	}
	t.Run("API", func(t *testing.T) {
		client := socketClient(m.socket())
		for _, rt := range route.For(route.API) {
			pattern, isRead := strings.CutPrefix(rt.Pattern, "GET ")
			if !isRead {
				continue
			}
			query := fmt.Sprint("?stdout=1&since=1&until=", time.Now().Unix())
			objects, isListed := names[rt.Resource]
			if !isListed {
				objects = services
			}
			for _, name := range objects {
				path := strings.NewReplacer("{id}", name, "{name}", name).Replace(pattern)
				hasNoPassword(t, path, respond(t, client, http.MethodGet, "http://shoal"+path+query, token))
				if path == pattern {
					break
				}
			}
		}
		harness.Contains(t, respond(t, client, http.MethodGet, "http://shoal/containers/shop_scaled.1/json", token), "STRIPE_SK=(hidden)")
		viewer := viewer.in(t)
		viewer.must("route ls", "view.test", "label.test", "traefik.test")
		viewer.must("stack diff shop", "STRIPE_SK=(hidden) (changed)")
	})

	t.Run("Dashboard", func(t *testing.T) {
		browser.await(t, "<strong>vic</strong>", func() (*http.Response, error) {
			return browser.PostForm(browser.url+"/login", url.Values{"token": {token}})
		})
		for page := range strings.FieldsSeq(`/ /applications /timeline/entries /secrets /failures /volumes /networks /routes /why/shop_web /why/broken_job
			/stacks/shop /stacks/shop/definition /stacks/shop/diff /services/shop_web /services/shop_scaled /services/shop_web/history
			/services/shop_web/diff /services/shop_web/containers /services/shop_probed/containers /services/shop_web/variables
			/services/broken_job/failures /tasks/` + task + " /tasks/" + failed) {
			if strings.HasSuffix(page, "/diff") {
				page += "?from=1&to=2"
			}
			got := respond(t, browser.Client, http.MethodGet, browser.url+page, "")
			harness.Contains(t, got, "200 OK")
			hasNoPassword(t, page, got)
		}
	})

	t.Run("Notification", func(t *testing.T) {
		var received string
		harness.WaitFor(t, "the notification of the failed deploy", func() (string, bool) {
			for len(notifications) > 0 {
				received += <-notifications
			}
			return received, strings.Contains(received, "exit code 3")
		})
		hasNoPassword(t, "a notification", received)
	})

	t.Run("WriteBack", func(t *testing.T) {
		admin := m.admin(t)
		admin.must(admin.deployLine("blog", "services: {web: {image: 'web:1', command: [serve, hunter], deploy: {replicas: 0, update_config: {monitor: 10ms}}}}"))
		admin.refused(admin.deployLine("blog", viewer.in(t).must("stack get blog")), "command has the placeholder (hidden)")
		for _, line := range []string{
			"service update -d --env-add STRIPE_SK=(hidden) shop_web", "service update -d --label-add note=(hidden) shop_web",
			"config set shop_site " + admin.save("site", "(hidden)"), "env set shop WORD=(hidden)",
		} {
			admin.refused(line, "has the placeholder")
		}
		admin.must(admin.deployLine("blog", admin.must("stack get blog")), "no changes")
	})
}

func TestAReadOnlyMountOfTheSocketReadsNoValues(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	admin.must(admin.deployLine("tools", strings.ReplaceAll(`services:
  reader: {image: 'web:1', deploy: &quick {update_config: {monitor: 10ms}}, volumes: ['SOCKET:/docker.sock:ro'], labels: {shoal.docker-socket: engine}}
  writer: {image: 'web:1', deploy: *quick, volumes: ['SOCKET:/docker.sock']}
  app:
    image: web:1
    command: [serve, hunter2]
    environment: {WORD: hunter2}
    labels: {team: blue}
    deploy: {<<: *quick, labels: {prometheus-job: app}}`, "SOCKET", m.dir+"/engine.sock")))
	sockets := map[string]*http.Client{}
	for _, c := range m.engine.Containers() {
		spec, _ := m.engine.Spec(c.ID)
		for _, mount := range spec.HostConfig.Mounts {
			sockets[c.Labels["com.docker.swarm.service.name"]] = socketClient(mount.Source)
		}
	}
	const label = `"team":"blue"`
	for path, want := range map[string]string{
		"/v1.24/services": `"prometheus-job":"app"`, "/services/tools_app": "WORD=(hidden)", "/tasks": label, "/containers/tools_app.1/json": label,
		"/networks": "tools_default", "/nodes": m.name, "/info": "active", "/services/missing": "404 Not Found",
		fmt.Sprint("/events?since=1&until=", time.Now().Unix()): label,
		"/swarm": "drop :ro", "/containers/tools_app.1/top": "drop :ro",
	} {
		got := respond(t, sockets["tools_reader"], http.MethodGet, "http://docker"+path, "")
		harness.Contains(t, got, want)
		hasNoPassword(t, path, got)
	}
	const service = "http://docker/services/tools_app"
	harness.Contains(t, respond(t, sockets["tools_reader"], http.MethodDelete, service, ""), "403 Forbidden", "drop :ro")
	harness.Contains(t, respond(t, sockets["tools_writer"], http.MethodGet, service, ""), "WORD=hunter2")
	harness.Contains(t, respond(t, sockets["tools_writer"], http.MethodDelete, service, ""), "200 OK")
	admin.refused("service update -d --container-label-add shoal.docker-socket=read-only tools_writer", "add :ro to the mount")
}
