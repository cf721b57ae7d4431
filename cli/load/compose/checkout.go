package compose

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/cli/load/checkout"
)

// This file keeps the uncommitted files of a colleague, which are often for development, out of a stack.

// How many directories, and how many files in them, a stack recognizes.
const (
	maxCheckouts    = 20
	maxTrustedFiles = 1000
)

// localID identifies a file or directory of this machine.
func localID(path string) string {
	host, _ := os.Hostname() // the path alone tells most checkouts apart
	return stackspec.DigestOfValue(host + "\x00" + path)
}

// fileID identifies a file of this checkout. It begins alike for the copies of that file in all checkouts.
func (m *memory) fileID(name string) string {
	return stackspec.DigestOfValue(name) + localID(m.pathOf(name))
}

// withIDs adds IDs to known, and drops the oldest beyond limit.
func withIDs(known []string, limit int, ids ...string) []string {
	all := slices.Clone(known)
	for _, id := range ids {
		if !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	return all[max(0, len(all)-limit):]
}

// withCheckout adds an ID to known. The first half of the list has the earliest checkouts and those that have deployed
// again, and only the second half is dropped from, so that a pipeline's fresh directories do not displace a laptop's.
func withCheckout(known []string, id string) []string {
	const lasting = maxCheckouts / 2
	all := slices.Clone(known)
	switch i := slices.Index(all, id); {
	case i < 0:
		all = append(all, id)
	case i >= lasting:
		all = slices.Insert(slices.Delete(all, i, i+1), 0, id)
	}
	if len(all) > maxCheckouts {
		all = slices.Delete(all, lasting, lasting+1)
	}
	return all
}

// recordCheckout adds this directory to the inputs, and those files with values that were read from it.
func (m *memory) recordCheckout(o Options, out *stackspec.Inputs) {
	out.Checkouts = m.stored.Checkouts
	out.Trusted = m.stored.Trusted
	if o.Replays || o.IsSource {
		return
	}
	var names, ids []string
	for _, f := range out.Files {
		if !slices.Contains(out.ComposeFiles, f.Name) {
			names = append(names, f.Name)
		}
	}
	for _, value := range out.Values {
		names = append(names, value.File)
	}
	for _, name := range names {
		if !slices.Contains(m.substituted, name) {
			ids = append(ids, m.fileID(name))
		}
	}
	out.Checkouts = withCheckout(out.Checkouts, localID(m.dir))
	out.Trusted = withIDs(out.Trusted, maxTrustedFiles, ids...)
}

func (m *memory) pathOf(name string) string { return absolute(m.dir, filepath.FromSlash(name)) }

// checkOtherCheckout refuses the changes of a file unless the stack's values have come from it, or have agreed with it.
// A change makes the copies in other checkouts stale, so next no longer trusts those. changedBy has variables by file.
func (in *input) checkOtherCheckout(o Options, next *stackspec.Inputs, changedBy map[string][]string) (err error) {
	m := &in.memory
	if o.Stored == nil || o.IsSource {
		return nil
	}
	for _, value := range m.values {
		if old, isKnown := m.storedValue(value); isKnown && old.Digest != value.Digest {
			changedBy[value.File] = append(changedBy[value.File], "secret "+value.Name)
		}
	}
	delete(changedBy, "") // the shell
	for _, file := range sortedKeys(changedBy) {
		isOtherCopy := func(id string) bool {
			return strings.HasPrefix(id, stackspec.DigestOfValue(file)) && id != m.fileID(file)
		}
		next.Trusted = slices.DeleteFunc(next.Trusted, isOtherCopy)
		if !o.TrustsCheckout && !m.trusts(o, file) {
			err = errors.Join(err, fmt.Errorf("%s would change %s, which the stack has from another checkout: "+
				"add --trust-checkout if this file is right, or else move it away or undo its edits", file, strings.Join(changedBy[file], ", ")))
		}
	}
	return err
}

func (m *memory) trusts(o Options, file string) bool {
	isNamed := slices.ContainsFunc(o.EnvFiles, func(named string) bool { return m.nameOf(named) == file })
	isOnlyRemembered := o.remembersEnvFiles && filepath.Base(file) == ".env" // a name that every checkout has
	if isNamed && !isOnlyRemembered {
		return true
	}
	isKnown := slices.Contains(m.substituted, file) || slices.Contains(m.stored.Trusted, m.fileID(file))
	return isKnown || checkout.IsCommitted(m.pathOf(file))
}

// checkRememberedPaths keeps the stored paths from selecting a private file of this user, such as the env file of another stack.
func (o Options) checkRememberedPaths() error {
	const message = "a limited token has chosen %s for this stack, and could read its content after the deploy: if it is the right file, name it with %s"
	if o.remembersFiles {
		for i, name := range o.Stored.ComposeFiles {
			if !filepath.IsLocal(filepath.Join(o.Stored.Subdirectory, filepath.FromSlash(name))) {
				return fmt.Errorf(message, o.Files[i], "-c")
			}
		}
	}
	if !o.remembersEnvFiles {
		return nil
	}
	for _, path := range o.EnvFiles {
		_, err := os.Stat(path)
		isDefault := path == filepath.Join(o.projectDir, ".env")
		if err == nil && !isDefault && !checkout.IsCommitted(path) {
			return fmt.Errorf(message, path, "--env-file")
		}
	}
	return nil
}
