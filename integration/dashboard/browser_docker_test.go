//go:build docker

package dashboard

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/proto"

	"shoal/integration/chromium"
	"shoal/integration/harness"
	"shoal/integration/lab"
)

// patience is far above any expected wait, because the machine may be busy.
const patience = time.Minute

// browser is one tab. It fails the test for console errors, which include CSP
// violations, and for requests to another origin than the page's.
type browser struct {
	t    *testing.T
	page *rod.Page

	mu       sync.Mutex
	origins  []string // those that the test has opened
	expected []string // patterns of console errors that the test provokes
	problems []string
}

func newBrowser(t *testing.T, host *lab.Host) *browser {
	t.Helper()
	b := &browser{t: t, page: chromium.Start(t, host)}
	// Leaving a page aborts its polls. Chromium reports real network errors separately.
	b.expectErrors("htmx:error: Failed to fetch")
	// A poll can time out beside deploys and backups, and is repeated. A page or an action must not.
	isPoll := map[proto.NetworkRequestID]bool{}
	var watching sync.WaitGroup
	watching.Go(b.page.EachEvent(
		func(e *proto.LogEntryAdded) {
			if isPoll[e.Entry.NetworkRequestID] && strings.Contains(e.Entry.Text, "status of 504 ") {
				return
			}
			if e.Entry.Level == proto.LogLogEntryLevelError || e.Entry.Source == proto.LogLogEntrySourceSecurity {
				b.report(e.Entry.Text + " " + e.Entry.URL)
			}
		},
		func(e *proto.RuntimeConsoleAPICalled) {
			if e.Type == proto.RuntimeConsoleAPICalledTypeError && len(e.Args) > 0 {
				b.report("console.error: " + e.Args[0].Value.String() + " " + e.Args[0].Description)
			}
		},
		func(e *proto.RuntimeExceptionThrown) {
			b.report(e.ExceptionDetails.Text + fmt.Sprint(e.ExceptionDetails.Exception))
		},
		func(e *proto.NetworkRequestWillBeSent) {
			isPoll[e.RequestID] = e.Type == proto.NetworkResourceTypeFetch && e.Request.Method == http.MethodGet
			b.checkRequest(e.Request.URL)
		},
		func(e *proto.NetworkWebSocketCreated) { b.checkRequest("http" + strings.TrimPrefix(e.URL, "ws")) },
	))
	t.Cleanup(func() {
		watching.Wait()
		for _, problem := range b.problems {
			t.Errorf("browser: %s", problem)
		}
	})
	return b
}

func (b *browser) report(problem string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.ContainsFunc(b.expected, func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(problem) }) {
		b.problems = append(b.problems, problem)
	}
}

// expectErrors allows console errors that match one of the patterns, from now on.
func (b *browser) expectErrors(patterns ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = append(b.expected, patterns...)
}

func (b *browser) checkRequest(target string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !strings.HasPrefix(target, "data:") && !slices.Contains(b.origins, originOf(target)) {
		b.problems = append(b.problems, "request to another origin: "+target)
	}
}

func originOf(target string) string {
	u, err := url.Parse(target)
	if err != nil {
		return target
	}
	return u.Scheme + "://" + u.Host
}

// open loads a URL, or a path of the current origin.
func (b *browser) open(target string) {
	b.t.Helper()
	b.mu.Lock()
	if strings.HasPrefix(target, "/") {
		target = b.origins[len(b.origins)-1] + target
	} else {
		b.origins = append(b.origins, originOf(target))
	}
	b.mu.Unlock()
	harness.Must(b.t, b.page.Timeout(patience).Navigate(target))
	b.awaitLoad()
}

func (b *browser) awaitLoad() {
	b.t.Helper()
	b.await("^complete$", `() => document.readyState`)
}

// await waits until the result of a script matches a pattern. Scripts fail during
// navigation, so errors are retried too.
func (b *browser) await(pattern, script string, args ...any) string {
	b.t.Helper()
	want := regexp.MustCompile(pattern)
	var text string
	harness.Must(b.t, lab.WaitFor(b.t.Context(), patience, fmt.Sprintf("%q from %s %q", pattern, script, args), func() (string, bool) {
		result, err := b.page.Timeout(patience).Eval(script, args...)
		if err != nil {
			return err.Error(), false
		}
		text = result.Value.String()
		return text, want.MatchString(text)
	}))
	return text
}

// awaitText waits until the visible text of the selected elements matches a pattern.
func (b *browser) awaitText(selector, pattern string) string {
	b.t.Helper()
	return b.await(pattern, `s => [...document.querySelectorAll(s)].map(e => e.innerText).join("\n")`, selector)
}

func (b *browser) awaitCount(selector string, n int) {
	b.t.Helper()
	b.await(fmt.Sprintf("^%d$", n), `s => document.querySelectorAll(s).length`, selector)
}

func (b *browser) awaitPath(path string) {
	b.t.Helper()
	b.await("^"+path+" complete$", `() => location.pathname + location.search + " " + document.readyState`)
}

// focus finds and focuses an element in one step, because live updates replace elements.
func (b *browser) focus(selector string) {
	b.t.Helper()
	b.await("^true$", `s => { const e = document.querySelector(s); e.focus(); e.select?.(); return document.activeElement === e }`, selector)
}

// enter types text into the focused element and presses Enter.
func (b *browser) enter(text string) {
	b.t.Helper()
	if text != "" {
		harness.Must(b.t, proto.InputInsertText{Text: text}.Call(b.page))
	}
	for _, kind := range []proto.InputDispatchKeyEventType{proto.InputDispatchKeyEventTypeKeyDown, proto.InputDispatchKeyEventTypeKeyUp} {
		harness.Must(b.t, proto.InputDispatchKeyEvent{Type: kind, Key: "Enter", Code: "Enter", Text: "\r", WindowsVirtualKeyCode: 13}.Call(b.page))
	}
}

// fill types text into an element.
func (b *browser) fill(selector, text string) {
	b.t.Helper()
	b.focus(selector)
	harness.Must(b.t, proto.InputInsertText{Text: text}.Call(b.page))
}

// click waits for an enabled element with a text, and clicks it.
func (b *browser) click(selector, text string) {
	b.t.Helper()
	b.await("^clicked$", `(s, text) => {
		const e = [...document.querySelectorAll(s)].find(e => e.innerText.trim() === text && !e.disabled)
		e?.click()
		return e ? "clicked" : location.href + " " + document.body.innerText
	}`, selector, text)
}

// allowOrigins lets redirects lead to the origins of some URLs.
func (b *browser) allowOrigins(urls ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, target := range urls {
		b.origins = slices.Insert(b.origins, 0, originOf(target))
	}
}

// checkLayout requires the page to fit a phone and a laptop. It saves screenshots in $SHOAL_SCREENSHOTS, if that is set.
func (b *browser) checkLayout(name string) {
	b.t.Helper()
	for _, width := range []int{390, 1280} {
		harness.Must(b.t, b.page.SetViewport(&proto.EmulationSetDeviceMetricsOverride{Width: width, Height: 900}))
		if dir := os.Getenv("SHOAL_SCREENSHOTS"); dir != "" {
			picture, err := b.page.Screenshot(false, nil)
			harness.Must(b.t, err)
			harness.Must(b.t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.png", name, width)), picture, 0o600))
		}
		b.await("^true$", `width => innerWidth === width && document.documentElement.scrollWidth <= width`, width)
	}
}

// clickChart uses the mouse at the newest time of a chart. A chart follows a change of the window's width a frame later.
func (b *browser) clickChart(series string) {
	b.t.Helper()
	var at proto.Point
	text := b.await(`^\d+ \d+$`, `series => {
		const plot = document.querySelector("[data-series=" + series + "] .plot")
		if (plot.querySelector(".u-wrap").clientWidth !== plot.clientWidth) return "resizing"
		const box = plot.querySelector(".u-over").getBoundingClientRect()
		return Math.round(box.right - 2) + " " + Math.round(box.top + 10)
	}`, series)
	_, err := fmt.Sscan(text, &at.X, &at.Y)
	harness.Must(b.t, err)
	harness.Must(b.t, b.page.Mouse.MoveTo(at))
	harness.Must(b.t, b.page.Mouse.Click(proto.InputMouseButtonLeft, 1))
}
