package cli

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/api/tasklog"
)

func TestMistypedCommandsDoNoHarm(t *testing.T) {
	f := newVolumeCluster(t)
	t.Chdir(t.TempDir())
	files := []string{"backup.key", "cert.pem"}
	for _, name := range files {
		if err := os.WriteFile(name, []byte("precious"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]string{
		"certificate ls":                   "shoal token ls",
		"certificate rm alice":             "issued nothing",
		"certificate --role admin alice .": "cert.pem already exists",
		"certificate lst":                  "issued nothing",
		"backup fresh":                     "shoal volume backup fresh",
		"cert ls":                          "Did you mean 'shoal certificate'?",
		"compose up":                       "Did you mean 'shoal stack'?",
		"backup show":                      "wrote nothing",
		"backup db":                        "shoal volume backup db",
		"backup backup.key":                "is not a backup",
		"backup .":                         "not a regular file",
		"stack deplyo":                     "Did you mean 'shoal stack deploy'?",
		"scale web=2":                      "Did you mean 'shoal service scale'?",
		"nodes":                            "Did you mean 'shoal node'?",
		"service delete web":               "Did you mean 'shoal service rm'?",
		"service exec web":                 "Did you mean 'shoal exec'?",
		"up --prnue":                       "Did you mean '--prune'?",
		"service update --env A=b":         "Did you mean '--env-add' or '--env-rm'?",
	} {
		if _, stderr, code := f.run(t, strings.Fields(line)...); code == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, %q; want %q", line, code, stderr, want)
		}
	}
	if left, _ := filepath.Glob("*"); len(left) != len(files) || len(f.writes()) > 0 {
		t.Errorf("files %q, requests %q", left, f.writes())
	}
	for _, name := range files {
		if got, _ := os.ReadFile(name); string(got) != "precious" {
			t.Errorf("%s contains %q", name, got)
		}
	}
}

func TestUpDoesNotTakeAServiceForAStack(t *testing.T) {
	f := newCluster(t)
	file := composeFile(t, "web:1")
	if _, stderr, code := f.run(t, "up", "-d", "-c", file, "web"); code != 1 || !strings.Contains(stderr, "shoal deploy web") || len(f.writes()) > 0 {
		t.Fatalf("exit %d, %q, requests %q", code, stderr, f.writes())
	}
	for _, line := range [][2]string{{"up", "shop"}, {"deploy", "web"}, {"up", "web"}} {
		if _, stderr, code := f.run(t, line[0], "-d", "-c", file, line[1]); code != 0 {
			t.Errorf("%s: exit %d, %s", line, code, stderr)
		}
	}
}

func TestWhyTakesAURL(t *testing.T) {
	f := newCluster(t)
	f.why["blog.test"] = whyAnswer
	for _, url := range []string{"https://blog.test/", "http://blog.test:8080/a?b=c", "blog.test/admin", "blog.test:443"} {
		if _, stderr, code := f.run(t, "why", url); code != 0 {
			t.Errorf("%s: exit %d, %s", url, code, stderr)
		}
	}
}

func TestLogsSinceDays(t *testing.T) {
	f := streamServer(t)
	sent := make(chan string, 1)
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		isLogs := path == tasklog.Path
		if isLogs {
			sent <- r.URL.Query().Get("since")
			serveWebLog(w, r)
		}
		return isLogs
	}
	if _, stderr, code := f.run(t, "logs", "--since", "1d12h", "web"); code != 0 {
		t.Fatal(stderr)
	}
	since, _ := time.Parse(time.RFC3339Nano, <-sent)
	if ago := time.Since(since).Round(time.Hour); ago != 36*time.Hour {
		t.Errorf("logs start %s ago", ago)
	}
}

func TestExecDropsNoInputSilently(t *testing.T) {
	file := func(offset int64) *os.File {
		in, err := os.CreateTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		in.WriteString("rows")
		in.Seek(offset, io.SeekStart)
		return in
	}
	pipe := func(text string) *os.File {
		in, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		w.WriteString(text)
		w.Close()
		return in
	}
	for name, c := range map[string]struct {
		in                 *os.File
		flag, passed, left string
		warns              bool
	}{
		"file":           {in: file(0), passed: "rows", left: "rows"},
		"file of a loop": {in: file(1), left: "ows", warns: true},
		"declined":       {in: file(0), flag: "-i=false", left: "rows"},
		"pipe":           {in: pipe("rows"), left: "rows", warns: true},
		"empty pipe":     {in: pipe("")},
		"as in Compose":  {in: pipe("rows"), flag: "-T", passed: "rows"},
	} {
		server := streamServer(t)
		server.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
			if c.passed != "" || path != "/exec/e1/start" {
				return serveContainer(w, r, path)
			}
			io.Copy(io.Discard, r.Body)
			conn, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(conn, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
			return conn.Close() == nil
		}
		var out, errs bytes.Buffer
		code := Run(t.Context(), Config{Args: strings.Fields("-H " + server.host + " exec " + c.flag + " web.1 cat"), Stdin: c.in, Stdout: &out, Stderr: &errs})
		left, _ := io.ReadAll(c.in)
		c.in.Close()
		if code != 3 || strings.TrimSuffix(out.String(), "?") != c.passed || string(left) != c.left || strings.Contains(errs.String(), "add -i") != c.warns {
			t.Errorf("%s: exit %d, passed %q, left %q, stderr %q", name, code, &out, left, &errs)
		}
	}
}
