package system

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/text/plain"
)

// status is the document of `shoal status NAME`.
type status struct {
	api.Why
	// Application is set if the name is that of an application.
	Application *application `json:",omitempty"`
	// Backups is set if that application has volumes.
	Backups *applicationBackups `json:",omitempty"`
}

// Explain prints the state of an application, or of anything else that `shoal why` knows.
func Explain(ctx context.Context, s *command.Shell, c *client.Client, name string, asJSON bool) error {
	found, err := statusOf(ctx, s, c, name)
	if err != nil {
		return err
	}
	s.Report(found)
	if asJSON {
		return s.PrintJSON(found)
	}
	var text strings.Builder
	format.WriteWhy(&text, found.Why, time.Now())
	title, explanation, _ := strings.Cut(text.String(), "\n")
	fmt.Fprintln(s.Out, title)
	if a := found.Application; a != nil {
		facts := [][2]string{
			{"URL:", strings.Join(a.addresses(), ", ")}, {"Version:", a.Version}, {"Source:", a.Source}, {"Backup:", found.Backups.text(time.Now())},
		}
		for _, fact := range facts {
			if fact[1] != "" {
				fmt.Fprintf(s.Out, "%-11s%s\n", fact[0], plain.Line(fact[1], 0))
			}
		}
	}
	fmt.Fprint(s.Out, explanation)
	return nil
}

func statusOf(ctx context.Context, s *command.Shell, c *client.Client, name string) (status, error) {
	why, whyErr := c.Why(ctx, name)
	if whyErr != nil && !errdefs.IsNotFound(whyErr) {
		return status{}, whyErr
	}
	if isOtherObject := why.Name == name && why.Kind != "stack" && why.Kind != "service"; isOtherObject {
		return status{Why: why}, nil
	}
	all, err := list(ctx, s, c)
	if err != nil && whyErr != nil {
		return status{}, err
	}
	if err != nil {
		s.Warn([]string{"cannot read the applications: " + err.Error()})
	}
	i := slices.IndexFunc(all, func(a *application) bool { return a.Name == name })
	switch {
	case i < 0 && whyErr != nil:
		return status{}, errdefs.ErrNotFound.WithMessage("no such application, service, task or node: " + name + "; see 'shoal ls'")
	case i < 0:
		return status{Why: why}, nil
	case why.Name != name: // a Git source or a release without services
		why = all[i].explainEmpty()
	}
	volumes, err := c.ListVolumes(ctx, false)
	if err != nil && !errdefs.IsPermissionDenied(err) {
		s.Warn([]string{"cannot read the volumes: " + err.Error()})
	}
	return status{Why: all[i].amend(why), Application: all[i], Backups: all[i].backups(volumes)}, nil
}

// explainEmpty explains an application that has no services.
func (a *application) explainEmpty() api.Why {
	why := api.Why{Kind: "application", Name: a.Name, Cause: "it has no services"}
	if a.releaseFailure != "" {
		why.Cause += ", because its release has failed: " + a.releaseFailure
		why.Fix = "shoal app status " + a.Name
	}
	return why
}

func mentions(lines []string, text string) bool {
	return slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, text) })
}

// amend adds what the explanation of the services leaves out, such as a commit that could not be deployed.
func (a *application) amend(why api.Why) api.Why {
	if why.Kind != "service" {
		why.State = a.State
	}
	if len(why.Fixes) == 0 && why.Fix != "" {
		why.Fixes = []string{why.Fix}
	}
	hasFix := len(why.Fixes) > 0
	for _, problem := range a.Problems {
		if !problem.IsFault() {
			continue
		}
		isCauseKnown := problem.Cause != "" && mentions(append([]string{why.Cause}, why.Evidence...), problem.Cause)
		switch {
		case mentions(why.Evidence, problem.Summary):
		case isCauseKnown:
			why.Evidence = append(why.Evidence, problem.Summary)
		default:
			why.Evidence = append(why.Evidence, strings.TrimSuffix(problem.Summary+": "+problem.Cause, ": "))
		}
		if hasFix || problem.Fix == "" {
			continue
		}
		hasFix = true
		why.Fix = problem.Fix
		if !isCauseKnown {
			why.Cause = cmp.Or(problem.Cause, problem.Summary)
		}
	}
	if a.sourceFailure != "" && !mentions(why.Evidence, a.sourceFailure) {
		why.Evidence = append(why.Evidence, "its Git source fails: "+a.sourceFailure)
	}
	return why
}
