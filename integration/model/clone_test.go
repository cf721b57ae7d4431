package model

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// A task of a clone destroys the records that it finds. If they are not a copy, the other invariants fail.

const cloneName = "app-copy"

func (l *ledger) startInClone(w *writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	content := w.content()
	w.last = lastRecord(content)
	l.logf("%s starts on %s, and destroys the records up to %d", w.name, w.host, w.last)
	l.checkIntact(w, content)
	l.checkOneWriter(w)
	if w.last != 0 {
		l.cloneStarts++
	}
	if err := w.file.Truncate(0); err != nil {
		l.failf(harness, "%s: %v", w.name, err)
	}
	w.file.Close()
}

// removeClones leaves only the source in a view. The names of its clones begin with "app-".
func (v *view) removeClones() {
	isCopy := func(volume volumespec.Volume) bool { return strings.HasPrefix(volume.Name, "app-") }
	v.volumes = slices.DeleteFunc(v.volumes, isCopy)
	v.trash = slices.DeleteFunc(v.trash, isCopy)
	v.services = slices.DeleteFunc(v.services, func(s swarm.Service) bool { return s.Spec.Labels[stackspec.CloneLabel] != "" })
	v.tasks = slices.DeleteFunc(v.tasks, func(t swarm.Task) bool { return t.Spec.ContainerSpec.Labels[stackspec.CloneLabel] != "" })
}

func onClone(command string) func(*cluster, []string) {
	return func(c *cluster, args []string) { c.shoal(command + " " + cloneName + detach(args)) }
}

func (c *cluster) deployClone(args []string) {
	if stack, _ := c.api.InspectStack(c.ctx, cloneName); stack.Clone != nil { // or it would be another ordinary stack
		c.deployEdit(cloneName, args)
	}
}

func (c *cluster) rehearse(args []string) { c.deployEdit("--rehearse --dry-run app", args) }

// deployEdit leaves the user's own file as it is.
func (c *cluster) deployEdit(target string, args []string) {
	file := filepath.Join(c.dir, "edited.yaml")
	c.must(os.WriteFile(file, []byte(c.file.with(args[0], args[1]).render(true)), 0o600))
	c.shoal("stack deploy --quiet --prune --resolve-image never --compose-file " + file + detach(args) + " " + target)
}

// expectCloneStarts counts the tasks of clones that have found records.
func (c *cluster) expectCloneStarts(args []string) {
	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()
	if got := strconv.Itoa(c.ledger.cloneStarts); got != args[0] {
		c.failf(expected, "%s tasks of clones have started with records, want %s", got, args[0])
	}
}
