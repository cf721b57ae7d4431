package gitsource

import (
	"archive/tar"
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// CheckAdoption checks the deploy with which a source takes over a running stack, as far as its task cannot.
// It does nothing for other callers, and for later deploys.
func CheckAdoption(v *state.View, stack, credentialID string, spec stackspec.Spec, actions []stackspec.Action) (warnings []string, _ error) {
	s := v.GitSource(stack)
	if s == nil || s.CredentialID != credentialID || !Present(v, s).Adopts() {
		return nil, nil
	}
	for _, archive := range spec.Secrets {
		old := query.Deref(v.SecretByName(archive.Name)).Spec
		if old.Labels[stackspec.BindLabel] == "" || old.Labels[stackspec.Label] != stack {
			continue
		}
		kept := filesOf(archive.Data)
		if lost := slices.DeleteFunc(filesOf(old.Data), func(name string) bool { return slices.Contains(kept, name) }); len(lost) > 0 {
			return nil, apierr.Conflict("a mounted directory (%s) would lose files that are not in the commit: %s; commit them, or make them secrets encrypted with age; "+
				"if they are not needed, first delete them and deploy by hand", archive.Name, strings.Join(query.Bounded(lost), ", "))
		}
	}
	return grantWarnings(v, s, actions), nil
}

// grantWarnings names the services that pass only because they are unchanged.
func grantWarnings(v *state.View, s *state.GitSource, actions []stackspec.Action) (warnings []string) {
	for _, a := range actions {
		service := v.ServiceByName(a.Name)
		if a.Kind != string(state.KindService) || a.Action != stackspec.Keep || service == nil {
			continue
		}
		if err := rbac.CheckExec(v, s.Spec.Rights(), &state.Task{ServiceID: service.ID, Revision: service.Revision}); err != nil {
			warnings = append(warnings, fmt.Sprintf("without a further --grant, a commit that changes service %s will be refused: %v", a.Name, err))
		}
	}
	return warnings
}

// filesOf returns the files in a shipped directory, as far as its archive can be read.
func filesOf(archive []byte) (names []string) {
	entries := tar.NewReader(bytes.NewReader(archive))
	for header, err := entries.Next(); err == nil; header, err = entries.Next() {
		isClutter := header.Typeflag == tar.TypeDir || path.Base(header.Name) == ".DS_Store" || strings.Contains(header.Name, "/.git/")
		if !isClutter {
			names = append(names, strings.TrimPrefix(header.Name, runspec.ArchiveRoot+"/"))
		}
	}
	return names
}
