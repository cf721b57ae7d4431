//go:build docker

package observer

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-rod/rod"

	"shoal/integration/chromium"
	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

const (
	// badSubject must stay text in tables and pages.
	badSubject = "Add the <b>checkout</b>"
	// checkout fails only for the customers who use it, so that its release passes the verdict.
	checkout = `

@app.get("/checkout")
def checkout():
    print("ERROR no payment provider, request", flask.request.headers["X-Request-Id"])
    flask.abort(500)`
	git = "git -c user.name=laptop -c user.email=laptop@example.com "
)

// night is what the user must be able to find out in the morning.
type night struct {
	commit    string // abbreviated
	failedAt  time.Time
	requestID string // of a failed checkout
}

// lookBack stages a bad night, lets its tasks and daemons go, and then asks what has happened.
func (j *journey) lookBack(t *testing.T) {
	tiertest.FullOnly(t)
	n := j.stageNight(t)
	for i := range 6 {
		j.run(t, fmt.Sprintf(`cd shop; sed -i '/^    labels: {attempt/d; s/^    x-route: .*/&\n    labels: {attempt: "%d"}/' compose.yaml`, i)+
			fmt.Sprintf("; %s commit -qam 'Attempt %d'; shoal deploy shop", git, i))
	}
	for _, h := range j.hosts {
		j.run(t, "ssh root@"+h.Name+" systemctl restart shoal")
	}
	harness.WaitFor(t, "the logs of all nodes", func() (string, bool) {
		output, exitCode := j.try(t, "shoal logs --grep no-such-line shop_web")
		return output, exitCode == 0 && output == ""
	})

	periods := regexp.MustCompile(`(?m)^(\S+T\d\d:\d\d) +(\S+T\d\d:\d\d) `).FindAllStringSubmatch(j.run(t, "TZ=UTC shoal route ls --since 1d"), -1)
	minute := n.failedAt.UTC().Format("2006-01-02T15:04")
	if !slices.ContainsFunc(periods, func(p []string) bool { return p[1] <= minute && minute <= p[2] }) {
		t.Errorf("no period of failure contains %s", minute)
	}
	j.run(t, "shoal history shop", "laptop (unverified) as ", "from commit "+n.commit+` "`+badSubject+`"`, "rolled back", "out of memory", "Attempt 5")
	requests := j.run(t, "shoal route logs --since 1d "+shopDomain, n.requestID, "/checkout")
	if !regexp.MustCompile(`\b200\b.*/products`).MatchString(requests) {
		t.Error("the slow request is missing")
	}
	if lines := j.run(t, "shoal logs --grep "+n.requestID+" shop_web", "no payment provider"); strings.Count(strings.TrimSpace(lines), "\n") != 0 {
		t.Error("want one line")
	}
	j.lookBackInBrowser(t, n)
	j.run(t, "rm -r shop/.git")
}

func (j *journey) stageNight(t *testing.T) (n night) {
	t.Helper()
	j.run(t, "cd shop; echo "+harness.Quoted(checkout)+` >>web.py; sed -i 's/^    stop_grace_period: .*/&\n    mem_limit: 128M/' compose.yaml
		git init -q -b main; git add .; `+git+"commit -qm "+harness.Quoted(badSubject)+"; shoal deploy shop")
	n.commit = strings.TrimSpace(j.run(t, "git -C shop rev-parse --short=7 HEAD"))
	to := target{proxy: j.hosts[len(j.hosts)-1], host: shopDomain}
	for range 100 { // a share that the other steps' requests in this minute do not hide
		response, err := j.shop.client.send(t.Context(), to, "/checkout", nil)
		harness.Must(t, err)
		response.Body.Close()
		if response.StatusCode != http.StatusInternalServerError {
			t.Fatalf("the checkout responds with %s", response.Status)
		}
		n.requestID = response.Header.Get("X-Request-Id")
	}
	n.failedAt = time.Now()
	j.run(t, `! shoal exec shop_worker python -c 'b"x" * 2**29'`)

	locked := make(chan error, 1)
	go func() {
		_, err := j.laptop.Shell(t.Context(), "shoal exec shop_db psql -U postgres -c 'begin; lock products; select pg_sleep(3)'")
		locked <- err
	}()
	harness.WaitFor(t, "a slow request", func() (string, bool) {
		began := time.Now()
		_, err := j.shop.get(t.Context(), to.proxy, "/products")
		return fmt.Sprint(time.Since(began), err), time.Since(began) > 1500*time.Millisecond
	})
	harness.Must(t, <-locked)
	return n
}

// lookBackInBrowser starts at the page of the stack, and only follows links.
func (j *journey) lookBackInBrowser(t *testing.T, n night) {
	t.Helper()
	ui, err := j.laptop.Start(t.Context(), "ui", "exec shoal ui")
	harness.Must(t, err)
	defer func() { harness.Must(t, ui.Stop(t.Context())) }()
	var link string
	harness.WaitFor(t, "the link of shoal ui", func() (string, bool) {
		link = regexp.MustCompile(`http://\S+\n`).FindString(ui.Log(1000))
		return ui.Log(1000), link != ""
	})
	tab := chromium.StartBeside(t, ui, j.hosts[0].Addr)
	harness.Must(t, tab.Navigate(strings.TrimSpace(link)))
	follow(t, tab, "#applications a", "shop")
	awaitText(t, tab, "#timeline", n.commit+` "`+badSubject+`"`, "laptop (unverified)", "out of memory")
	awaitText(t, tab, "[data-series=errors] figcaption", "peak")
	follow(t, tab, ".tabs a", "Requests")
	follow(t, tab, "#request-log a", n.requestID)
	awaitText(t, tab, "#log-lines", "no payment provider, request "+n.requestID)
}

func follow(t *testing.T, tab *rod.Page, selector, text string) {
	t.Helper()
	awaitScript(t, tab, []string{"clicked"}, `(selector, text) => {
		const link = [...document.querySelectorAll(selector)].find(e => e.innerText === text)
		link?.click()
		return link ? "clicked" : document.body.innerText
	}`, selector, text)
}

func awaitText(t *testing.T, tab *rod.Page, selector string, want ...string) {
	t.Helper()
	awaitScript(t, tab, want, `selector => document.querySelector(selector).innerText`, selector, "")
}

// awaitScript also retries errors, because scripts fail during navigation.
func awaitScript(t *testing.T, tab *rod.Page, want []string, script, selector, text string) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprintf("%q from %s %s", want, selector, text), func() (string, bool) {
		result, err := tab.Timeout(time.Minute).Eval(script, selector, text)
		if err != nil {
			return err.Error(), false
		}
		got := result.Value.String()
		for _, part := range want {
			if !strings.Contains(got, part) {
				return got, false
			}
		}
		return got, true
	})
}
