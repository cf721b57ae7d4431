package format

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/docker/go-units"

	"shoal/api/runspec"
)

// PrettyContainers prints a task's volumes, variables, init containers and sidecars for
// `service inspect --pretty`. run may be nil.
func PrettyContainers(w io.Writer, run *runspec.Spec) {
	if run == nil {
		return
	}
	if len(run.Volumes) > 0 {
		fmt.Fprintln(w, "Task Volumes:")
	}
	for _, v := range run.Volumes {
		fmt.Fprintf(w, " %s:\t%s\n", v.Name, describeTaskVolume(v))
	}
	if run.FSGroup != nil {
		fmt.Fprintf(w, "FS Group:\t%d\n", run.FSGroup.GID)
	}
	if len(run.Env)+len(run.Mounts) > 0 || run.NonRoot || run.Probes != nil {
		fmt.Fprintln(w, strings.TrimSpace("Main Container "+run.MainName)+":")
		prettyFeatures(w, run.Features)
	}
	for i, c := range slices.Concat(run.InitContainers, run.Sidecars) {
		kind := "Sidecar"
		if i < len(run.InitContainers) {
			kind = "Init Container"
		}
		fmt.Fprintf(w, "%s %s:\n Image:\t\t%s\n", kind, c.Name, c.Spec.Image)
		if words := slices.Concat(c.Spec.Command, c.Spec.Args); len(words) > 0 {
			fmt.Fprintf(w, " Command:\t%q\n", words)
		}
		prettyFeatures(w, c.Features)
	}
}

func describeTaskVolume(v runspec.Volume) string {
	switch {
	case v.Directory != nil:
		var paths []string
		for _, f := range v.Directory.Files {
			paths = append(paths, f.Path)
		}
		return "directory with " + cmp.Or(strings.Join(paths, ", "), "no files")
	case v.Scratch == nil:
		return "mount " + v.Mount
	case v.Scratch.Size > 0:
		return "scratch in memory, " + units.BytesSize(float64(v.Scratch.Size))
	case v.Scratch.Memory:
		return "scratch in memory"
	}
	return "scratch"
}

func prettyFeatures(w io.Writer, f runspec.Features) {
	if f.NonRoot {
		fmt.Fprintln(w, " Non-root:\ttrue")
	}
	if p := f.Probes; p != nil {
		prettyProbe(w, "Startup", p.Startup)
		prettyProbe(w, "Readiness", p.Readiness)
		prettyProbe(w, "Liveness", p.Liveness)
	}
	for _, v := range f.Env {
		switch {
		case v.Secret != "":
			fmt.Fprintf(w, " Variable:\t%s from secret %s\n", v.Name, v.Secret)
		case v.Config != "":
			fmt.Fprintf(w, " Variable:\t%s from config %s\n", v.Name, v.Config)
		case v.Capacity != nil:
			fmt.Fprintf(w, " Variable:\t%s from the capacity of the node\n", v.Name)
		case v.Field != "":
			fmt.Fprintf(w, " Variable:\t%s from %s\n", v.Name, v.Field)
		default:
			fmt.Fprintf(w, " Variable:\t%s=%q\n", v.Name, v.Value)
		}
	}
	for _, m := range f.Mounts {
		mode := ""
		if m.ReadOnly {
			mode = " (read-only)"
		}
		fmt.Fprintf(w, " Mount:\t\t%s at %s%s\n", strings.TrimSuffix(m.Volume+"/"+m.Subpath, "/"), m.Target, mode)
	}
}

func prettyProbe(w io.Writer, kind string, given *runspec.Probe) {
	if given == nil {
		return
	}
	p := given.WithDefaults()
	check := fmt.Sprintf("exec %q", p.Exec)
	switch {
	case p.HTTP != nil && p.HTTP.TLS:
		check = fmt.Sprintf("https :%d%s", p.HTTP.Port, p.HTTP.Path)
	case p.HTTP != nil:
		check = fmt.Sprintf("http :%d%s", p.HTTP.Port, p.HTTP.Path)
	case p.TCP != nil:
		check = fmt.Sprintf("tcp :%d", p.TCP.Port)
	case p.GRPC != nil:
		check = strings.TrimSpace(fmt.Sprintf("grpc :%d %s", p.GRPC.Port, p.GRPC.Service))
	}
	fmt.Fprintf(w, " %s:\t%s delay=%s period=%s timeout=%s successes=%d failures=%d\n",
		kind, check, p.InitialDelay, p.Period, p.Timeout, p.SuccessThreshold, p.FailureThreshold)
}
