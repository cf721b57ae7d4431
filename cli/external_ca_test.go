package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/cli/command"
)

func TestExternalCAIsSentAsDockerDoes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "root.pem")
	if err := os.WriteFile(file, []byte("the root"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFakeServer(t)
	if _, stderr, code := f.run(t, "init", "--external-ca", "protocol=cfssl,url=https://a/sign,cacert="+file+",profile=node", "--external-ca", "url=https://b/sign"); code != 0 {
		t.Fatal(stderr)
	}
	var got api.InitRequest
	f.body(t, "POST /swarm/init", &got)
	want := []*swarm.ExternalCA{
		{Protocol: "cfssl", URL: "https://a/sign", CACert: "the root", Options: map[string]string{"profile": "node"}},
		{Protocol: "cfssl", URL: "https://b/sign"},
	}
	if diff := cmp.Diff(want, got.Spec.CAConfig.ExternalCAs); diff != "" {
		t.Errorf("sent (-want +got):\n%s", diff)
	}
	for value, words := range map[string]string{
		"protocol=cfssl": "url= is missing", "url": "is not KEY=VALUE", "url=https://a,protocol=acme": "must be cfssl", "url=https://a,token=x": `unknown option "token"`,
		"url=https://a,cacert=" + file + ".not": "no such file",
	} {
		if _, stderr, code := f.run(t, "update", "--external-ca", value); code != command.CodeFlag || !strings.Contains(stderr, words) {
			t.Errorf("%s: exit %d, %s", value, code, stderr)
		}
	}
}
