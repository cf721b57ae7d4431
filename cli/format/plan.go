package format

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/internal/text/plain"
)

// Touches reports whether a deploy changes anything of a stack. One that a stock
// client has made gets its first revision even if nothing differs.
func Touches(p stackspec.Plan) bool {
	return len(p.Snapshots) > 0 || slices.ContainsFunc(p.Actions, func(a stackspec.Action) bool { return a.Action != stackspec.Keep })
}

// WritePlan prints what a deploy would do: each object that it touches, and
// what changes in it.
func WritePlan(w io.Writer, p stackspec.Plan) error {
	if !Touches(p) {
		_, err := fmt.Fprintf(w, "stack %s: no changes\n", p.Stack)
		return err
	}
	var out strings.Builder
	fmt.Fprintf(&out, "stack %s: to revision %d\n", p.Stack, p.Revision)
	count := map[string]int{}
	for _, a := range p.Actions {
		count[a.Action]++
		if a.Action != stackspec.Keep {
			writeAction(&out, a)
		}
	}
	for _, job := range p.SkippedJobs {
		fmt.Fprintf(&out, "job %s does not run again\n", job)
	}
	for _, ref := range p.EmptyVolumes {
		fmt.Fprintf(&out, "volume %s starts empty\n", ref)
	}
	WriteLeftOut(&out, p)
	fmt.Fprintf(&out, "%d to create, %d to update in place, %d to recreate, %d to remove; %d unchanged\n",
		count[stackspec.Create], count[stackspec.Update], count[stackspec.Recreate], count[stackspec.Remove], count[stackspec.Keep])
	_, err := io.WriteString(w, out.String())
	return err
}

const planIndent = "          " // below the name

func writeAction(w io.Writer, a stackspec.Action) {
	fmt.Fprintf(w, "%-9s %s %s", a.Action, a.Kind, a.Name)
	if len(a.Nodes) > 0 {
		fmt.Fprintf(w, " on %s", countedNodes(a.Nodes))
	}
	fmt.Fprintln(w)
	if a.Pending != "" {
		fmt.Fprintf(w, "%spending: %s\n", planIndent, a.Pending)
	}
	if defaults := a.Defaults.String(); defaults != "" {
		fmt.Fprintf(w, "%sdefaults of quotas: %s\n", planIndent, defaults)
	}
	switch {
	case a.Old != nil && a.New != nil:
		lines := specdiff.ServiceLines(*a.Old, *a.New)
		if moved := movedDigest(a.Old, a.New); moved != "" {
			fmt.Fprintf(w, "%s%s\n", planIndent, moved)
			lines = slices.DeleteFunc(lines, func(l specdiff.Line) bool { return l.Path == "TaskTemplate.ContainerSpec.Image" })
		}
		writeLines(w, planIndent, inCompose(lines))
	case a.New != nil && a.New.TaskTemplate.ContainerSpec != nil:
		fmt.Fprintf(w, "%simage %s\n", planIndent, Image(a.New.TaskTemplate.ContainerSpec.Image))
	}
}

// countedNodes is "h1, h2 (3 tasks)" of one name for each task.
func countedNodes(names []string) string {
	names = slices.Sorted(slices.Values(names))
	var out []string
	for len(names) > 0 {
		n := 1
		for n < len(names) && names[n] == names[0] {
			n++
		}
		if n == 1 {
			out = append(out, names[0])
		} else {
			out = append(out, fmt.Sprintf("%s (%d tasks)", names[0], n))
		}
		names = names[n:]
	}
	return strings.Join(out, ", ")
}

// movedDigest says that an image of the same name is another one by now.
func movedDigest(from, to *stackspec.Service) string {
	if from.TaskTemplate.ContainerSpec == nil || to.TaskTemplate.ContainerSpec == nil {
		return ""
	}
	before, old := splitDigest(from.TaskTemplate.ContainerSpec.Image)
	after, now := splitDigest(to.TaskTemplate.ContainerSpec.Image)
	if before != after || old == now || old == "" || now == "" {
		return ""
	}
	return fmt.Sprintf("image %s changes from %s to %s", Image(after), old, now)
}

func splitDigest(image string) (name, digest string) {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return image, ""
	}
	digested, ok := ref.(reference.Digested)
	if !ok {
		return image, ""
	}
	return strings.TrimSuffix(image, "@"+digested.Digest().String()), digested.Digest().String()
}

// WriteDone prints what a deploy has begun to do, as Docker does.
func WriteDone(w io.Writer, p stackspec.Plan) {
	for _, a := range p.Actions {
		verb := ""
		switch a.Action {
		case stackspec.Create:
			verb = "Creating"
		case stackspec.Update, stackspec.Recreate:
			verb = "Updating"
		case stackspec.Remove:
			verb = "Removing"
		}
		if verb != "" {
			fmt.Fprintln(w, verb, a.Kind, a.Name)
		}
	}
	for _, job := range p.SkippedJobs {
		fmt.Fprintf(w, "Job %s is not run again; to run it, use 'shoal job run %[1]s'\n", job)
	}
	WriteLeftOut(w, p)
}

// WriteLeftOut prints what a clone lacks of its spec.
func WriteLeftOut(w io.Writer, p stackspec.Plan) {
	if len(p.LeftOut) > 0 {
		fmt.Fprintln(w, "Left out of the clone:")
	}
	for _, line := range p.LeftOut {
		fmt.Fprintln(w, "  "+plain.Line(line, 0))
	}
}

// PlainPlan leaves out what only managers read, where the plan is printed as data.
func PlainPlan(p stackspec.Plan) stackspec.Plan {
	p.Actions = slices.Clone(p.Actions)
	for i := range p.Actions {
		a := &p.Actions[i]
		a.Old = plainService(a.Old)
		a.New = plainService(a.New)
	}
	return p
}

func plainService(s *stackspec.Service) *stackspec.Service {
	if s == nil {
		return nil
	}
	return new(specdiff.PlainService(*s))
}
