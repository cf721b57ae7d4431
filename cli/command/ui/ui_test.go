package ui

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/cookiejar"
	"path/filepath"
	"strings"
	"testing"

	"shoal/cli/command"
)

func TestOnlyLoopbackAddressesAreAccepted(t *testing.T) {
	for listen, allowed := range map[string]bool{
		"127.0.0.1:0": true, "127.1.2.3:80": true, "[::1]:8080": true, "localhost:8080": true,
		"0.0.0.0:8080": false, "[::]:8080": false, ":8080": false, "192.0.2.1:8080": false, "example.com:80": false, "127.0.0.1": false,
	} {
		if _, err := loopbackAddress(listen); (err == nil) != allowed {
			t.Errorf("%s: %v", listen, err)
		}
	}
}

func TestLinkLogsInWhileTheDaemonIsDown(t *testing.T) {
	printed, out := io.Pipe()
	s := &command.Shell{
		Out: out, Err: io.Discard, Getenv: func(string) string { return "" },
		Host: command.Host{Addr: "unix:///" + strings.TrimPrefix(filepath.ToSlash(filepath.Join(t.TempDir(), "none")), "/")},
	}
	ctx, interrupt := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() {
		defer out.Close()
		result <- Command(s).Run(ctx, nil)
	}()
	defer func() {
		if interrupt(); <-result != nil {
			t.Error("an interrupted shoal ui must succeed")
		}
	}()
	link, _ := bufio.NewReader(printed).ReadString('\n')
	jar, _ := cookiejar.New(nil)
	resp, err := (&http.Client{Jar: jar}).Get(strings.TrimSpace(link))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.Request.URL.RequestURI() != "/" || !strings.Contains(string(body), "/logout") {
		t.Errorf("the link led to %s: %s", resp.Request.URL, body)
	}
}
