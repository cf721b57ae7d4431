package engine

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/containerd/errdefs"
)

func TestNetworksDoNotChangeDuringEngineShutdown(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") }))
	defer server.Close()
	e, err := New(Config{Host: "tcp://" + server.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	if _, err := e.APIVersion(t.Context()); err != nil {
		t.Fatal(err)
	}
	server.Listener.Close() // the open connection is still served
	_, createErr := e.CreateNetwork(t.Context(), NetworkSpec{Name: "front"})
	if removeErr := e.RemoveNetwork(t.Context(), "front"); !errdefs.IsUnavailable(createErr) || !errdefs.IsUnavailable(removeErr) {
		t.Errorf("create: %v; remove: %v; want both unavailable", createErr, removeErr)
	}
}

func TestInspectReportsEngineShutdown(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"Id":"c1","Config":{},"State":{"Status":"exited","ExitCode":143}}`)
	}))
	defer server.Close()
	e, err := New(Config{Host: "tcp://" + server.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	for _, want := range []bool{false, true} {
		if c, err := e.Inspect(t.Context(), "c1"); err != nil || c.EngineStopping != want {
			t.Errorf("got %+v, %v; want EngineStopping %t", c, err, want)
		}
		server.Listener.Close() // the open connection is still served
	}
}

func TestStartDuringEngineShutdownCanBeRepeated(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			http.Error(w, "failed to update store", http.StatusInternalServerError)
		}
	}))
	defer server.Close()
	e, err := New(Config{Host: "tcp://" + server.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	for _, want := range []bool{false, true} {
		if err := e.Start(t.Context(), "c1"); err == nil || errdefs.IsUnavailable(err) != want {
			t.Errorf("got %v; want an error, unavailable: %t", err, want)
		}
		server.Listener.Close() // the open connection is still served
	}
}
