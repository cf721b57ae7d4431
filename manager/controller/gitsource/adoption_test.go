package gitsource

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
)

func shipped(t *testing.T, names ...string) swarm.SecretSpec {
	t.Helper()
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range names {
		if err := w.WriteHeader(&tar.Header{Name: runspec.ArchiveRoot + "/" + name}); err != nil {
			t.Fatal(err)
		}
	}
	labels := map[string]string{stackspec.Label: "shop", stackspec.BindLabel: "true"}
	return swarm.SecretSpec{Name: "shop_bind-certs", Labels: labels, Data: archive.Bytes()}
}

func TestAdoptionLosesNoShippedFile(t *testing.T) {
	s := newSite(t)
	s.Put(query.SecretValue.Object(&query.Value{ID: "certs", Number: 1, Spec: shipped(t, ".gitkeep", "tls.key")}))
	check := func(credentialID string, names ...string) error {
		_, err := CheckAdoption(s.View(), "shop", credentialID, stackspec.Spec{Secrets: []swarm.SecretSpec{shipped(t, names...)}}, nil)
		return err
	}
	s.accept() // a commit that has not converged
	if err := check(s.token, ".gitkeep"); !strings.Contains(fmt.Sprint(err), ": tls.key;") {
		t.Errorf("without the ignored file: %v", err)
	}
	if err := errors.Join(check(s.token, ".gitkeep", "tls.key", "new"), check("a user", ".gitkeep")); err != nil {
		t.Error(err)
	}
}
