package query

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// MainContainer selects the main container of a task, unless another one has that name.
const MainContainer = "main"

// Container is one of the containers of a task.
type Container struct {
	Name string // empty for the main container
	Ref  string // its ID or name on the engine
	TTY  bool
	Init bool
}

// Containers returns the containers of a task in the order in which they start.
func Containers(v *state.View, t *state.Task) []Container {
	main := Container{Ref: t.Status.ContainerID, TTY: TaskTTY(v, t)}
	r := v.Revision(t.ServiceID, t.Revision)
	if r == nil || r.Run == nil {
		return []Container{main}
	}
	var all []Container
	for i, c := range slices.Concat(r.Run.InitContainers, r.Run.Sidecars) {
		all = append(all, Container{Name: c.Name, Ref: runspec.ContainerName(TaskName(v, t), c.Name), TTY: c.Spec.TTY, Init: i < len(r.Run.InitContainers)})
	}
	return slices.Insert(all, len(r.Run.InitContainers), main)
}

// FindContainer returns the container of a task that has this name.
func FindContainer(v *state.View, t *state.Task, name string) (Container, error) {
	all := Containers(v, t)
	i := slices.IndexFunc(all, func(c Container) bool { return c.Name == name })
	mainName := Deref(Deref(v.Revision(t.ServiceID, t.Revision)).Run).MainName
	if i < 0 && (name == MainContainer || name == mainName) {
		i = slices.IndexFunc(all, func(c Container) bool { return c.Name == "" })
	}
	if i >= 0 {
		return all[i], nil
	}
	names := []string{cmp.Or(mainName, MainContainer)}
	for _, c := range all {
		if c.Name != "" {
			names = append(names, c.Name)
		}
	}
	return Container{}, apierr.Invalid("task %s has no container %q; use one of: %s", TaskName(v, t), name, strings.Join(names, ", "))
}

// StatusContainer returns the container that a task's status is about.
func StatusContainer(v *state.View, t *state.Task) Container {
	if c, err := FindContainer(v, t, t.Status.Container); err == nil {
		return c
	}
	return Container{Ref: t.Status.ContainerID}
}

// placeOfFurtherContainer finds an init container or a sidecar by its name on the engine.
func placeOfFurtherContainer(v *state.View, ref string) (p Place, found bool, _ error) {
	taskID, name, _ := strings.Cut(ref[strings.LastIndexByte(ref, '.')+1:], "-")
	t := v.Task(taskID)
	if t == nil || name == "" || runspec.ContainerName(TaskName(v, t), name) != ref {
		return p, false, nil
	}
	c, err := FindContainer(v, t, name)
	if err != nil {
		return p, true, err
	}
	if p, err = placeOfTask(v, t); c.Name != "" {
		p.ID, p.TTY = c.Ref, c.TTY
	}
	return p, true, err
}
