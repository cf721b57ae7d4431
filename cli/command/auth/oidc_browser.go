package auth

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"runtime"
	"sync"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
)

// defaultLoginPort is fixed, because most providers compare the whole redirect URL.
const defaultLoginPort = 8377

// redirectURL returns where the provider sends the browser.
func redirectURL(port uint16) string { return fmt.Sprintf("http://localhost:%d/callback", port) }

type result struct {
	token string
	err   error
}

func withBrowser(ctx context.Context, s *command.Shell, api *client.Client, o oidcOptions) (string, error) {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", o.Port))
	if err != nil {
		return "", fmt.Errorf("wait for the browser: %w; end the other login, or use --device", err)
	}
	defer listener.Close()
	flow := access.NewCodeFlow(o.Provider, redirectURL(o.Port))
	prompt, err := api.StartLogin(ctx, flow.Start())
	if err != nil {
		return "", err
	}
	results := make(chan result, 1)
	server := &http.Server{Handler: callback(ctx, api, flow, results), ReadHeaderTimeout: 10 * time.Second}
	var serving sync.WaitGroup
	defer serving.Wait()
	serving.Go(func() { _ = server.Serve(listener) }) // it ends with the shutdown
	defer shutDown(ctx, server)

	fmt.Fprintf(s.Err, "Open this page in a browser on this machine, or use --device:\n\n    %s\n\n", prompt.URL)
	openBrowser(s.Getenv, prompt.URL)
	select {
	case r := <-results:
		return r.token, r.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// shutDown lets the last page reach the browser, but does not wait for its spare connections.
func shutDown(ctx context.Context, server *http.Server) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if server.Shutdown(ctx) != nil {
		_ = server.Close() // the login has ended
	}
}

// callback ignores requests of other logins, which any page in the browser can send.
func callback(ctx context.Context, api *client.Client, flow access.CodeFlow, results chan<- result) http.HandlerFunc {
	var once sync.Once
	return func(w http.ResponseWriter, r *http.Request) {
		request, err := flow.Finish(r.URL.Query())
		if errors.Is(err, access.ErrOtherLogin) {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		once.Do(func() {
			var response access.LoginResponse
			if err == nil {
				response, err = api.Login(ctx, request)
			}
			if err != nil {
				http.Error(w, "Cannot log in: "+err.Error(), http.StatusForbidden)
			} else {
				fmt.Fprintln(w, "You are logged in to shoal, and can close this page.")
			}
			results <- result{response.Token, err}
		})
	}
}

// openBrowser may fail, because the URL is printed too. The browser outlives this process.
func openBrowser(getenv func(string) string, address string) {
	var args []string
	switch {
	case getenv("BROWSER") != "":
		args = []string{getenv("BROWSER")}
	case runtime.GOOS == "darwin":
		args = []string{"open"}
	case runtime.GOOS == "windows":
		args = []string{"rundll32", "url.dll,FileProtocolHandler"}
	case getenv("DISPLAY") != "" || getenv("WAYLAND_DISPLAY") != "":
		args = []string{"xdg-open"}
	default:
		return
	}
	if access.CheckIssuerURL(address) != nil {
		return
	}
	browser := exec.Command(args[0], append(args[1:], address)...)
	if browser.Start() == nil {
		_ = browser.Process.Release()
	}
}
