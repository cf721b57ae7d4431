package command

import (
	"os"
	"testing"
)

func TestHostNeedsAllTLSFiles(t *testing.T) {
	file := t.TempDir() + "/pem"
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	none := func(string) string { return "" }
	if _, err := (Host{Addr: "tcp://h:2377", ca: file, cert: file, key: file}).Resolve(none); err != nil {
		t.Error(err)
	}
	if _, err := (Host{Addr: "tcp://h:2377", ca: file, cert: file}).Resolve(none); err == nil {
		t.Error("a missing key is accepted")
	}
	if h, err := (Host{}).resolve(none, true); err != nil || h.Socket() != "/run/shoal/shoal.sock" {
		t.Errorf("default: %+v, %v", h, err)
	}
}
