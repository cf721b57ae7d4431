//go:build docker

package dashboard

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing/fstest"

	"github.com/go-rod/rod/lib/proto"

	"shoal/integration/harness"
)

// localImage is looked up only on a host's own loopback address.
const localImage = "localhost/busybox"

const shopFiles = `echo one >site.conf; cat >compose.yaml <<'END'
services:
  web:
    image: localhost/busybox:1
    command: [sh, -c, 'trap exit TERM; echo web says $$GREETING; echo $$GREETING >/tmp/index.html; httpd -f -h /tmp & wait']
    environment: {GREETING: "${GREETING:-hello}", DB_PASSWORD: hunter2}
    volumes: ["./site.conf:/site.conf:ro"]
    x-route: {host: shop.test, port: 80, tls: "off"}
    deploy: &quick {update_config: {monitor: 100ms}, rollback_config: {monitor: 100ms}}
  db:
    image: localhost/busybox:1
    command: [sh, -c, 'trap exit TERM; echo db is up; sleep 1d & wait']
    volumes: ["data:/data"]
    x-probes: {readiness: {exec: ["true"]}}
    deploy: *quick
volumes:
  data: {}
END
`

// submit presses the button of the open dialog, and waits for the response.
func (s *scenario) submit(label, want string) {
	s.t.Helper()
	s.click("dialog[open] [type=submit]", label)
	s.awaitText("#result, dialog[open] .response", want)
}

// confirm performs an action that asks for a name.
func (s *scenario) confirm(within, label, name, want string) {
	s.t.Helper()
	s.click(within+" [data-dialog]", label)
	s.awaitCount("dialog[open] [type=submit]:disabled", 1)
	s.fillField("confirm", name)
	s.submit(label, want)
}

func (s *scenario) fillField(name, text string) {
	s.t.Helper()
	s.fill(`dialog[open] [name="`+name+`"]`, text)
}

// awaitShop requests the site as a client does.
func (s *scenario) awaitShop(want string) {
	s.t.Helper()
	client := harness.User{Host: s.cluster.laptop, Dir: s.t.TempDir()}
	harness.WaitFor(s.t, want, func() (string, bool) {
		page := client.Expect(s.t, "curl -si -m 5 --noproxy '*' -H 'Host: shop.test' http://"+s.manager.Addr+"/ || true", 0)
		return page, strings.Contains(page, want)
	})
}

func (s *scenario) readCompose() {
	for _, h := range s.cluster.managers {
		harness.EngineDocker(s.t, h, "tag", image, localImage+":1")
		harness.EngineDocker(s.t, h, "tag", image, localImage+":2")
	}
	s.checkout = harness.User{Host: s.manager, Dir: s.t.TempDir()}
	s.checkout.Expect(s.t, shopFiles+"shoal deploy shop && echo two >site.conf && sed -i s/hunter2/hunter3/ compose.yaml && shoal deploy shop", 0)
	s.open("/stacks/shop/definition")
	shown := s.awaitText(".definition", `(?s)services:.*  web:.*GREETING: \(hidden\)`)
	s.checkLayout("definition")
	s.open("/stacks/shop/history")
	shown += s.awaitText(".change", `(?s)environment:.*DB_PASSWORD: \(hidden\).*site.conf has changed`)
	s.checkLayout("history")
	if regexp.MustCompile(`hunter|TaskTemplate|\b[a-z0-9]{25}\b`).MatchString(shown) {
		s.t.Errorf("a password, a path of the API or an ID is shown:\n%s", shown)
	}
}

func (s *scenario) editService() {
	s.expectErrors(`status of 400 .*/edit$`)
	s.open("/services/shop_web")
	s.awaitText("#addresses a", "http://shop.test")
	s.click("#heading button", "Edit")
	s.awaitText("#edit .preview", `GREETING=\(hidden\)`)
	s.fillField("set", "GREETING")
	s.submit("Show plan", "must be NAME=VALUE")
	s.fillField("set", "DB_PASSWORD=hunter4")
	s.submit("Show plan", "compose file has the value of DB_PASSWORD")
	s.fillField("set", "GREETING=good day")
	s.awaitText("#edit .command code", "^shoal env set shop GREETING$")
	s.submit("Show plan", `Recreate service shop_web: environment\.GREETING\.\s*$`)
	s.checkLayout("edit-variables")
	s.awaitShop("hello")
	s.submit("Apply", "Deploying revision 3 of shop")
	s.awaitShop("good day")
	s.awaitText("#rollout", "completed")
	s.checkout.Expect(s.t, "shoal deploy shop", 0, "no changes")

	s.click("#heading button", "Edit")
	s.awaitText("#edit .preview", `GREETING=\(hidden\)`)
	s.fillField("image", localImage+":2")
	s.awaitText("#edit .command code", "^shoal service update shop_web --image localhost/busybox:2$")
	s.submit("Show plan", "(?s)overwrites.*busybox:1.*busybox:2")
	s.checkLayout("edit")
	s.submit("Apply", "Updating shop_web")
	s.awaitText("#live", "busybox:2")
	s.awaitText("#rollout", "completed")
	s.open("/stacks/shop")
	s.click("#open-rollback", "Roll back to revision 3")
	s.awaitText("#rollback .preview", "(?s)busybox:2.*busybox:1")
	s.checkLayout("rollback")
}

func (s *scenario) readStackLogs() {
	const download = `async () => (await fetch(document.getElementById("log-download").href)).text()`
	s.open("/stacks/shop/logs")
	s.awaitText("#log-lines", "(?s)db is up.*web says good day")
	s.checkLayout("logs")
	s.await(`(?s)shop_db.1 \| db is up.*shop_web.1 \| web says good day\n$`, download)
	s.fill("#log-filter", "SAYS (none)")
	s.awaitCount("#log-lines > div", 0)
	s.fill("#log-filter", "SAYS hello")
	s.awaitText("#log-lines", "^[^|]*web says hello$")
	s.awaitText("#log-command", `^shoal stack logs --follow --grep '\(\?i\)SAYS hello' shop$`)
	s.open("/stacks/shop/logs?until=2020-01-01T00:00:00Z")
	s.awaitText("#log-state", "ended")
	s.await("^$", download)
	s.awaitCount("#log-lines > div", 0)
}

// lookBack starts at the page of the stack, and reads the logs of the last minute with traffic.
func (s *scenario) lookBack() {
	s.open("/stacks/shop?period=hour")
	s.awaitText("#summary", "(?s)http://shop.test.*Revision 3.*shop_data")
	s.awaitText("#timeline", "(?s)updated service shop_web.*deployed revision 3 of stack shop")
	s.awaitText("#charts .note", "mark deploys")
	s.awaitText("[data-series=requests] figcaption", `\d/s`)
	s.checkLayout("stack")
	s.clickChart("requests")
	s.await(`^/stacks/shop/logs\?since=.*&until=.* custom$`, `() => location.pathname + location.search + " " + document.getElementById("log-range").value`)
	s.awaitText("#log-state", "ended")

	harness.Must(s.t, s.page.SetViewport(&proto.EmulationSetDeviceMetricsOverride{Width: 390, Height: 900}))
	const isMenuOpen = `() => document.getElementById("navigation").checkVisibility()`
	s.await("^false$", isMenuOpen)
	s.click("#menu", "Menu")
	s.await("^true$", isMenuOpen)
	s.checkLayout("menu")
	s.click("#navigation a", "Timeline")
	s.awaitText("#timeline", "shop: .*deployed revision 1")
}

func (s *scenario) manageSettings() {
	s.open("/secrets")
	for _, name := range []string{"backup-password", "spare"} {
		s.click("#heading button", "Create secret")
		s.fillField("name", name)
		s.fillField("value", "first")
		s.awaitText("#create .command code", "^shoal secret create "+name+" -$")
		s.submit("Create secret", "Created secret "+name)
	}
	s.click("#open-set-spare", "Replace")
	s.fillField("value", "second")
	s.fillField("confirm", "spare")
	s.submit("Replace", "has the new value")
	s.checkLayout("secrets")
	s.confirm("#secrets tr:last-child", "Remove", "spare", "Removed secret spare")
	s.awaitCount("#secrets tbody tr", 1)

	s.open("/tokens?q=support")
	s.click("#heading button", "Create token")
	s.fillField("name", "support")
	s.fillField("stacks", "shop")
	s.submit("Create token", "shown only once")
	holder := harness.User{Host: s.manager, Dir: s.t.TempDir()}
	whoami := "SHOAL_TOKEN=" + s.awaitText("#result .secret", ".") + " shoal whoami"
	holder.Expect(s.t, whoami, 0, "viewer", "shop")
	s.checkLayout("tokens")
	s.confirm("#tokens", "Revoke", "support", "Revoked support")
	holder.Expect(s.t, whoami, 1, "revoked")

	webhook := (&harness.Site{Lab: s.cluster.lab}).StartWebhook(s.t)
	s.open("/notifications")
	s.click("#heading button", "Add destination")
	s.fillField("name", "ops")
	s.fillField("url", webhook.URL)
	s.fillField("secret", holder.Expect(s.t, "cat "+webhook.SecretFile, 0))
	s.submit("Add destination", "accepted a test message")
	s.click("#notifications [data-dialog]", "Test")
	s.submit("Test", "accepted the message")
	s.checkLayout("notifications")
	s.confirm("#notifications", "Remove", "ops", "Removed ops")
	s.awaitText("#live", "No destinations")
}

func (s *scenario) backUpAndRestore() {
	s.shoal("exec", "shop_db", "sh", "-c", "echo kept >/data/rows")
	s.shoal("volume", "repository", "create", "offsite", "--allow-local", "--repo", s.t.TempDir(), "--password-secret", "backup-password", "--state-schedule", "none")
	harness.AwaitOutput(s.t, s.manager, "volume operation ls", "of shop_data (5B) on") // the scheduled backup is verified
	s.open("/volumes/shop_data/backups")
	s.click("[data-dialog]", "Back up now")
	s.submit("Back up now", "has started")
	s.awaitText("#operations tbody tr:first-child", "(?s)^backup.*succeeded")
	s.open("/volumes/shop_data/backups") // a reload of the list would close the dialog
	s.click(".backups [data-dialog]", "Drill")
	s.submit("Drill", "has started")
	s.awaitText(".backups .badge", "service started")
	s.checkLayout("backups")
	s.shoal("exec", "shop_db", "sh", "-c", "echo damaged >/data/rows")
	s.confirm(".backups", "Restore", "shop_data", "has started")
	s.awaitText("#operations tbody tr:first-child", "(?s)^restore.*succeeded")
	harness.AwaitOutput(s.t, s.manager, "exec shop_db cat /data/rows", "kept")
	s.open("/")
	s.awaitText("#application-shop", `(?s)http://shop.test.*Revision 3.*\d\s+(just now|\d+m ago)`)
	s.checkLayout("overview")
}

func (s *scenario) takeOffline() {
	s.open("/routes")
	s.confirm("#live", "Start maintenance", "shop.test", "Starting the maintenance")
	s.awaitShop(" 503 ")
	s.click("[data-dialog]", "End maintenance")
	s.submit("End maintenance", "Ending the maintenance")
	s.awaitShop("good day")
	s.checkLayout("routes")
	s.open("/stacks/shop")
	s.confirm("#heading", "Stop", "shop", "Stopping shop")
	s.awaitText("#heading .badge", "stopped")
	s.awaitShop(" 503 ")
	s.checkLayout("stack")
	s.click("#heading [data-dialog]", "Start")
	s.submit("Start", "Starting shop")
	s.awaitShop("good day")
	s.expectErrors(`status of 404 .*/stacks/shop`)
	s.confirm("#heading", "Remove", "shop", "Removing shop")
	s.awaitText("#problem", "Not found")
	harness.Contains(s.t, s.shoal("volume", "ls"), "shop_data")
}

// syncWithGit uses a source that does not poll during the test.
func (s *scenario) syncWithGit() {
	repo := harness.NewRepository(s.t)
	repo.Push(s.t, "open the shop", shopFiles+"sed -i '/^  db:/,$d' compose.yaml")
	url, caFile := (&harness.Site{Lab: s.cluster.lab}).ServeTLS(s.t, repo.Handler(s.t, ""))
	certificate, err := os.ReadFile(caFile)
	harness.Must(s.t, err)
	s.expectErrors(`status of 400 .*/sources$`)
	s.open("/stacks")
	s.click("#heading button", "Add Git source")
	s.fillField("stack", "store")
	s.fillField("url", url+"/shop.git")
	s.fillField("ca", string(certificate))
	s.checkLayout("add-source")
	s.submit("Add Git source", "(?s)was not added.*host:shop.test")
	s.fillField("grants", "host:shop.test")
	s.submit("Add Git source", "Deploying commit")
	s.shoal("git", "update", "--interval", "1h", "store")
	s.open("/services/store_web")
	s.confirm("#heading", "Restart", "store_web", "Restarting store_web")
	s.awaitText("#rollout", "completed")
	commit := repo.Push(s.t, markup, "sed -i s/hello/welcome/ compose.yaml")
	s.open("/stacks/store")
	s.awaitShop("hello")
	s.click("#heading [data-dialog]", "Sync")
	s.awaitText("#sync .command code", "^shoal git sync store$")
	s.submit("Sync", "Requested a deploy")
	s.awaitText("#live", commit+`\w* `+regexp.QuoteMeta(markup))
	s.awaitShop("welcome")
	s.confirm("#heading", "Roll back to revision 1", "store", "Rolling back store")
	s.awaitShop("hello")
	s.checkLayout("git")
	s.shoal("git", "rm", "store")
}

// writeCatalog returns a directory with one chart, whose texts have markup.
func (s *scenario) writeCatalog() string {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	dir := s.t.TempDir()
	harness.Must(s.t, os.CopyFS(filepath.Join(dir, "notes"), fstest.MapFS{
		"Chart.yaml":  file("{apiVersion: v2, name: notes, version: 1.0.0, description: '" + markup + "'}"),
		"README.md":   file(markup),
		"values.yaml": file("{size: 1, title: Notes}"),
		"values.schema.json": file(`{"required": ["title"], "properties": {"size": {"type": "integer", "maximum": 5},
			"title": {"type": "string", "description": "<b id=injected>Shown on each page"}, "public": {"type": "boolean"}}}`),
		"templates/compose.yaml": file(`services:
  web:
    image: localhost/busybox:1
    command: [sh, -c, 'trap exit TERM; sleep 1d & wait']
    environment: {VALUES: "{{ .Values.title }}/{{ .Values.size }}"}
    deploy: {update_config: {monitor: 100ms}}`),
	}))
	return dir
}

func (s *scenario) useCatalog() {
	s.expectErrors(`status of 400 .*/catalog/notes`, `status of 404 .*/stacks/notes`)
	s.open("/catalog?q=note")
	s.awaitText("#catalog", regexp.QuoteMeta(markup))
	s.click("#catalog a", "notes")
	s.click("#open-deploy", "Install")
	s.awaitCount("#injected", 0)
	s.fillField("text:title", "a, b")
	s.fillField("scalar:size", "9")
	s.submit("Show plan", "do not match")
	s.awaitText(`label:has([name="scalar:size"])`, "must be at most 5")
	s.checkLayout("catalog-error")
	s.fillField("scalar:size", "2")
	s.submit("Show plan", `(?s)VALUES: \(hidden\).*Create service notes_web`)
	s.checkLayout("catalog-plan")
	admin := harness.User{Host: s.manager, Dir: s.t.TempDir()}
	admin.Expect(s.t, s.awaitText("#deploy .command code", ".")+" --dry-run && ! shoal app status notes", 0, "notes_web")
	s.submit("Apply", "Deploying revision 1")
	s.awaitText("#releases", "deployed")

	s.open("/releases/notes")
	s.click("#heading a", "Upgrade or change values")
	s.click("#open-deploy", "Upgrade notes")
	s.fillField("yaml", "size: [3")
	s.submit("Show plan", "Other values:1: invalid YAML")
	s.fillField("yaml", "size: 3")
	s.submit("Show plan", `VALUES: \(hidden\) \(changed\)`)
	s.submit("Apply", "Deploying revision 2")
	harness.AwaitOutput(s.t, s.manager, "app ls --format {{.Revision}}:{{.Status}}", "2:deployed")
	harness.Contains(s.t, s.shoal("exec", "notes_web", "env"), "VALUES=a, b/3")
	s.open("/stacks/notes")
	s.confirm("#heading", "Uninstall", "notes", "Uninstalling notes")
	s.awaitText("#problem", "Not found")
}
