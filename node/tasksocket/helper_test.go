package tasksocket

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"shoal/node/listener"
)

func TestMain(m *testing.M) {
	if isHelper, _ := RunHelper(os.Args[1:]); !isHelper {
		m.Run()
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting for", what)
		}
	}
}

// mounted returns a server with a helper, and a link that keeps the socket's inode as a mount does.
func mounted(t *testing.T) (s *Server, mount string) {
	s = newServer(t)
	s.cfg.HelperDir = t.TempDir()
	source, err := s.Substitute(s.cfg.EngineSocket, false)
	must(t, err)
	mount = filepath.Join(t.TempDir(), "m")
	must(t, os.Link(source, mount))
	return s, mount
}

func resumed(t *testing.T, cfg Config) *Server {
	s := New(cfg)
	t.Cleanup(s.Close)
	s.Resume()
	return s
}

func send(t *testing.T, socket, path string) net.Conn {
	conn, err := net.Dial("unix", socket)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = fmt.Fprintf(conn, "POST %s HTTP/1.0\r\n\r\n", path)
	must(t, err)
	return conn
}

func TestRequestsWaitForAReadyDaemon(t *testing.T) {
	s, mount := mounted(t)
	s.Close()
	send(t, mount, "/abandoned").Close()
	waiting := send(t, mount, "/waiting")

	locked, ready := s.cfg, s.cfg
	locked.AwaitReady = func(ctx context.Context) { <-ctx.Done() }
	resumed(t, locked).Close()
	ready.API = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/waiting" {
			t.Errorf("%s was served", r.URL.Path)
		}
		w.WriteHeader(http.StatusCreated)
	})
	resumed(t, ready)
	if response, err := http.ReadResponse(bufio.NewReader(waiting), nil); err != nil || response.StatusCode != http.StatusCreated {
		t.Errorf("%v, %v", response, err)
	}
}

func TestRestartsLoseNoRequest(t *testing.T) {
	s, mount := mounted(t)
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for _, keepAlive := range []bool{true, false} {
		client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{
			DisableKeepAlives: !keepAlive,
			DialContext:       func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", mount) },
		}}
		clients.Go(func() {
			defer client.CloseIdleConnections()
			for ctx.Err() == nil {
				response, err := client.Post("http://docker/configs/create", "", nil) // never retried
				if err != nil {
					t.Error(err)
					return
				}
				response.Body.Close()
			}
		})
	}
	for range 20 {
		s.Close()
		s = resumed(t, s.cfg)
		status(t, mount, http.MethodGet, "/_ping")
	}
}

func TestHelperExits(t *testing.T) {
	for name, remove := range map[string]func(*Server) error{
		"leave":     (*Server).Remove,
		"uninstall": func(s *Server) error { s.Close(); return os.RemoveAll(s.cfg.HelperDir) },
	} {
		s, mount := mounted(t)
		s.Close()
		must(t, remove(resumed(t, s.cfg)))
		eventually(t, "the socket to close after "+name, func() bool {
			conn, err := net.Dial("unix", mount)
			if err == nil {
				conn.Close()
			}
			return err != nil
		})
	}
}

// listenAsEarlierRelease does what a release without the helper does when it starts.
func listenAsEarlierRelease(s *Server) error {
	l, err := listener.ListenUnix(filepath.Join(s.dir, clusterSocket))
	if err != nil {
		return err
	}
	return l.Close()
}

func TestEarlierReleaseCanListenAfterAStop(t *testing.T) {
	s, _ := mounted(t)
	s.Close() // while the helper is starting
	must(t, listenAsEarlierRelease(s))

	resumed(t, s.cfg).Close()
	must(t, listenAsEarlierRelease(s))
}

func TestEarlierReleaseCanListenAfterACrash(t *testing.T) {
	s := newServer(t)
	s.cfg.HelperDir = t.TempDir()
	isUnlinked := func() bool {
		_, err := os.Lstat(filepath.Join(s.dir, clusterSocket))
		return errors.Is(err, os.ErrNotExist)
	}
	files, err := create(s.dir)
	must(t, err)
	must(t, publish(s.dir))
	helper, err := s.startHelper(files)
	must(t, err)
	must(t, helper.Close()) // while the helper is starting
	closeAll(files)
	eventually(t, "the link to be removed", isUnlinked)

	helper, files, err = adopt(s.dir)
	must(t, err)
	must(t, helper.Close())
	closeAll(files)
	eventually(t, "the link to be removed again", isUnlinked)
	must(t, listenAsEarlierRelease(s))
}
