package app

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/api/appspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/kube"
	"shoal/core/specdiff"
)

func getCommand(s *command.Shell) *command.Command {
	text := func(part func(appspec.Content) string) func(appspec.Content) error {
		return func(c appspec.Content) error { return writeLine(s.Out, part(c)) }
	}
	return &command.Command{
		Name: "get", Short: "Print the values, manifest, notes, hooks, hook logs or secrets of a release",
		Long: "Except for hook logs, the output is not masked and may contain secrets, and the managers record each read in the audit log.",
		Commands: []*command.Command{
			getPartCommand(s, "all", "Print the values, manifest and notes of a release", &command.Flags{}, text(allParts)),
			getValuesCommand(s),
			getPartCommand(s, "manifest", "Print the compose files or manifests that the chart rendered", &command.Flags{}, text(func(c appspec.Content) string { return c.Manifest })),
			getPartCommand(s, "notes", "Print the notes of a release", &command.Flags{}, text(func(c appspec.Content) string { return c.Notes })),
			getHooksCommand(s),
			getHookLogsCommand(s),
			getSecretCommand(s),
		},
	}
}

// allParts has no section for hooks, because the manifest includes them.
func allParts(c appspec.Content) string {
	section := func(title, text string) string { return strings.TrimSpace(title+":\n"+text) + "\n" }
	return strings.Join([]string{
		section("USER-SUPPLIED VALUES", c.Values), section("COMPUTED VALUES", c.Computed), section("MANIFEST", c.Manifest), section("NOTES", c.Notes),
	}, "\n")
}

func getPartCommand(s *command.Shell, name, short string, f *command.Flags, show func(appspec.Content) error) *command.Command {
	var revision revisionsValue
	f.Add(&revision, "uint", "revision", "Revision to read").Def("the latest")
	return &command.Command{
		Name: name, Operands: "[OPTIONS] NAME", Short: short, Flags: f, Min: 1, Max: 1, Completes: "release",
		Run: withRelease(s, func(ctx context.Context, r *release) error {
			content, err := r.content(ctx, revision.last())
			if err != nil {
				return err
			}
			return show(content)
		}),
	}
}

func getValuesCommand(s *command.Shell) *command.Command {
	var (
		output releaseOutput
		all    bool
		f      = &command.Flags{}
	)
	output.add(f)
	f.Toggle(&all, "all,a", "Include the defaults of the chart and its dependencies")
	return getPartCommand(s, "values", "Print the values that were given for a release", f, func(c appspec.Content) error {
		text := c.Values
		if all {
			text = c.Computed
		}
		values, err := specdiff.ParseValues(text)
		if err != nil {
			return err
		}
		return printObject(s, output, values, func(w io.Writer) error { return writeLine(w, cmp.Or(text, "{}")) })
	})
}

func getHooksCommand(s *command.Shell) *command.Command {
	var (
		output releaseOutput
		f      = &command.Flags{}
	)
	output.add(f)
	return getPartCommand(s, "hooks", "Print the hooks of a release, with their events and service specs", f, func(c appspec.Content) error {
		hooks := append([]appspec.Hook{}, c.Hooks...)
		for i := range hooks {
			hooks[i].Service.RegistryAuth = ""
		}
		return printObject(s, output, hooks, func(w io.Writer) error { return format.WriteYAML(w, hooks) })
	})
}

func getHookLogsCommand(s *command.Shell) *command.Command {
	var (
		output releaseOutput
		f      = &command.Flags{}
	)
	output.add(f)
	return &command.Command{
		Name: "hook-logs", Operands: "[OPTIONS] NAME", Short: "Print the result and logs of each hook's last run",
		Long:  "Covers Kubernetes Jobs and Pods, unless their helm.sh/hook-delete-policy has deleted the run. Sensitive values are hidden.",
		Flags: f, Min: 1, Max: 1, Completes: "release",
		Run: withRelease(s, func(ctx context.Context, r *release) error {
			details, err := r.api.ReleaseDetails(ctx, r.Name, r.Latest().Number)
			if err != nil {
				return err
			}
			return printObject(s, output, append([]appspec.Step{}, details.HookRuns...), func(w io.Writer) error {
				if len(details.HookRuns) == 0 {
					return writeLine(w, "Release "+r.Name+" has no stored hook runs.")
				}
				for _, run := range details.HookRuns {
					fmt.Fprintf(w, "Revision %d, %s\n", run.Revision, run.StartedAt.Format(time.RFC3339))
					format.WriteHookLogs(w, run)
				}
				return nil
			})
		}),
	}
}

func getSecretCommand(s *command.Shell) *command.Command {
	var operands []string
	c := getPartCommand(s, "secret", "Print a secret of a release, such as a generated password", &command.Flags{}, func(c appspec.Content) error {
		all, wanted := secretsOf(operands[0], c), strings.Join(operands[1:], " ")
		data, found := all[wanted]
		if !found {
			return fmt.Errorf("release %s has no secret %q; its secrets are %q", operands[0], wanted, slices.Sorted(maps.Keys(all)))
		}
		_, err := s.Out.Write(data)
		return err
	})
	c.Operands, c.Min, c.Max = "[OPTIONS] NAME SECRET [KEY]", 2, 3
	c.Long = "KEY selects a key of a Kubernetes Secret. The value is printed decoded, and no newline is added."
	run := c.Run
	c.Run = func(ctx context.Context, args []string) error {
		operands = args
		return run(ctx, args)
	}
	return c
}

// secretsOf returns the data of a revision's secrets, by "SECRET KEY" for manifests and otherwise by "SECRET".
func secretsOf(release string, c appspec.Content) map[string][]byte {
	all := map[string][]byte{}
	for name, keys := range kube.Data("Secret", kube.File{Text: c.Manifest}) {
		for key, data := range keys {
			all[name+" "+key] = data
		}
	}
	if len(all) == 0 {
		for _, secret := range c.Spec.Secrets {
			all[strings.TrimPrefix(secret.Name, release+"_")] = secret.Data
		}
	}
	return all
}

// writeLine prints text that is not empty, and ends it with a newline.
func writeLine(w io.Writer, text string) error {
	if text == "" {
		return nil
	}
	_, err := fmt.Fprintln(w, strings.TrimSuffix(text, "\n"))
	return err
}
