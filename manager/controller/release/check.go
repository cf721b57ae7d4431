package release

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"shoal/api/appspec"
	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// maxText limits descriptions and the fields that identify a chart.
const maxText = 512

// CheckOptions validates the options of a request.
func CheckOptions(o appspec.Options) error {
	switch {
	case o.Timeout < 0:
		return apierr.Invalid("invalid Timeout %s: use a positive duration", o.Timeout)
	case !slices.Contains([]appspec.Wait{appspec.WaitBeforeHooks, appspec.WaitAfterHooks, appspec.WaitNever}, o.Wait):
		return apierr.Invalid("invalid Wait %q: use %q or %q, or omit it", o.Wait, appspec.WaitAfterHooks, appspec.WaitNever)
	case o.HistoryMax < 0 || o.HistoryMax > appspec.MaxHistory:
		return apierr.Invalid("invalid HistoryMax %d: use 1 to %d", o.HistoryMax, appspec.MaxHistory)
	}
	return checkText("Description", o.Description)
}

func checkText(field, text string) error {
	if len(text) > maxText || strings.ContainsFunc(text, unicode.IsControl) {
		return apierr.Invalid("invalid %s: use one line of at most %d bytes", field, maxText)
	}
	return nil
}

// CheckContent validates rendered content, and brings it into its canonical form.
func CheckContent(name string, c *appspec.Content) error {
	if err := validate.CheckStackName(name); err != nil {
		return err
	}
	if err := checkText("Chart", c.Chart.Name+c.Chart.Version+c.Chart.AppVersion+c.Chart.Digest); err != nil {
		return err
	}
	if len(c.Hooks) > appspec.MaxHooks {
		return apierr.Invalid("the chart has %d hooks: the limit is %d", len(c.Hooks), appspec.MaxHooks)
	}
	if len(c.Spec.GeneratedSecrets) > 0 {
		return apierr.Invalid("a chart cannot use x-generate: set the secret's content with randAlphaNum, and keep it with lookup")
	}
	all := withHookServices(c)
	if err := deploy.CheckStack(name, &all); err != nil {
		return err
	}
	c.Spec, c.Spec.Services = all, nil
	for _, s := range all.Services {
		for _, d := range s.DependsOn {
			if hookNamed(c, d.Service) != nil {
				return apierr.Invalid("service %s depends on %s, which is a hook: remove the dependency, and order hooks by weight", s.Name, d.Service)
			}
		}
		h := hookNamed(c, s.Name)
		if h == nil {
			c.Spec.Services = append(c.Spec.Services, s)
			continue
		}
		h.Service = s
		if err := checkHook(h); err != nil {
			return fmt.Errorf("hook %s: %w", s.Name, err)
		}
	}
	return nil
}

func checkHook(h *appspec.Hook) error {
	labeled, _ := jobspec.OfLabels(h.Service.Labels) // the plan reports an invalid label
	switch {
	case !query.IsJob(h.Service.Mode):
		return apierr.Invalid("must be a job: use mode replicated-job or global-job")
	case h.Service.Job.Scheduled() || labeled.Scheduled():
		return apierr.Invalid("cannot have a schedule: remove it")
	case len(h.Events) == 0:
		return apierr.Invalid("has no Events: use some of %v", appspec.Events())
	}
	for _, event := range h.Events {
		if !slices.Contains(appspec.Events(), event) {
			return apierr.Invalid("unknown event %q: use one of %v", event, appspec.Events())
		}
	}
	return nil
}

// withHookServices returns the spec of c with its hooks as services.
func withHookServices(c *appspec.Content) stackspec.Spec {
	spec := c.Spec
	spec.Services = slices.Clone(spec.Services)
	for _, h := range c.Hooks {
		spec.Services = append(spec.Services, h.Service)
	}
	return spec
}

func hookNamed(c *appspec.Content, service string) *appspec.Hook {
	for i := range c.Hooks {
		if strings.EqualFold(c.Hooks[i].Service.Name, service) {
			return &c.Hooks[i]
		}
	}
	return nil
}

// CheckIdle refuses to change a release, or its stack, during an operation.
func CheckIdle(v *state.View, name string) error {
	if r := v.Release(name); r != nil && !r.Operation.Done() {
		return apierr.Conflict(`release %s has an operation in progress (%s): follow it with "shoal app status %[1]s", or run "shoal app cancel %[1]s"`, name, r.Operation.Type)
	}
	return nil
}

// StackWarnings returns a warning for those who deploy to the stack of a release.
func StackWarnings(v *state.View, stack string) []string {
	if r := v.Release(stack); r == nil || !r.OwnsStack {
		return nil
	}
	return []string{fmt.Sprintf(`stack %s belongs to a release: the next "shoal app upgrade" or "shoal app rollback" overwrites this change`, stack)}
}
