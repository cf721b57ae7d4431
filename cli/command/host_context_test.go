package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/opencontainers/go-digest"

	"shoal/api/client"
)

func TestHostPrecedence(t *testing.T) {
	dir, id := t.TempDir(), digest.FromString("prod").Encoded()
	for name, text := range map[string]string{
		"config.json":                             `{"currentContext": "prod"}`,
		"contexts/meta/" + id + "/meta.json":      `{"Name": "prod", "Endpoints": {"docker": {"Host": "tcp://prod:2377"}}}`,
		"contexts/tls/" + id + "/docker/ca.pem":   "",
		"contexts/tls/" + id + "/docker/cert.pem": "",
		"contexts/tls/" + id + "/docker/key.pem":  "",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const prod = `tcp://prod:2377 (from Docker context "prod")`
	for _, c := range []struct {
		flags                        Host
		shoalHost, dockerHost, named string
		local                        bool
		want                         string
	}{
		{flags: Host{Addr: "ssh://flag"}, shoalHost: "ssh://shoal", want: "ssh://flag"},
		{flags: Host{context: "prod"}, shoalHost: "ssh://shoal", local: true, want: prod},
		{shoalHost: "ssh://shoal", dockerHost: "ssh://docker", want: "ssh://shoal"},
		{dockerHost: "ssh://docker", local: true, want: client.DefaultHost + " (ignoring DOCKER_HOST)"},
		{dockerHost: "ssh://docker", named: "prod", want: "ssh://docker (from DOCKER_HOST)"},
		{named: "default", want: client.DefaultHost},
		{want: prod},
	} {
		env := map[string]string{"DOCKER_CONFIG": dir, "SHOAL_HOST": c.shoalHost, "DOCKER_HOST": c.dockerHost, "DOCKER_CONTEXT": c.named}
		if got, err := c.flags.resolve(func(name string) string { return env[name] }, c.local); err != nil || got.String() != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
