package pages

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/raftstore/state/statetest"
)

// probe reports the overview's number of nodes after each frame in which the page has changed.
const probe = `<script>
const report = () => fetch("/shown", {method: "POST", body: document.querySelector(".stats p").textContent});
new MutationObserver(() => requestAnimationFrame(() => setTimeout(report)))
  .observe(document.querySelector(".stats"), {subtree: true, childList: true, characterData: true});
report();
</script>`

// BenchmarkChange measures from a write to the store until Chromium has drawn it on the largest
// page. Each write directly follows a poll, which is the worst case.
func BenchmarkChange(b *testing.B) {
	c := newLargeCluster(b, 500)
	shown := make(chan string, 100)
	mux := http.NewServeMux()
	mux.Handle("/static/", c.pages.Static())
	mux.HandleFunc("/shown", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body) // a partial report does not match
		shown <- string(text)
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		c.pages.ServeHTTP(w, r.WithContext(WithSession(r.Context(), c.session)))
		if r.Header.Get("HX-Request") == "" {
			_, _ = io.WriteString(w, probe) // await notices a failure
		}
	})
	server := httptest.NewServer(mux)
	b.Cleanup(server.Close)
	startChromium(b, server.URL)
	nodes, slowest := 1000, time.Duration(0)
	change := func() time.Duration {
		start := time.Now()
		nodes++
		c.store.Put(statetest.Node(fmt.Sprint("added", nodes)))
		await(b, shown, fmt.Sprintf("of %d ready", nodes))
		return time.Since(start)
	}
	await(b, shown, "of 1000 ready")
	change() // Chromium is still starting
	for b.Loop() {
		slowest = max(slowest, change())
	}
	b.ReportMetric(slowest.Seconds()*1000, "max-ms")
}

func await(b *testing.B, shown <-chan string, want string) {
	for timeout := time.After(time.Minute); ; {
		select {
		case text := <-shown:
			if strings.HasSuffix(text, want) {
				return
			}
		case <-timeout:
			b.Fatalf("the page does not show %q", want)
		}
	}
}

func startChromium(b *testing.B, url string) {
	dir := b.TempDir()
	cmd := exec.Command("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--window-size=1280,900", "--user-data-dir="+dir,
		"--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-background-networking", url)
	if cmd.Err != nil {
		b.Skip(cmd.Err)
	}
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), "HOME="+dir), &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails if it has exited
		_ = cmd.Wait()                                      // reports the signal
	})
}
