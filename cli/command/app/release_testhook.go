package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/cli/command"
	"shoal/cli/format"
)

func testCommand(s *command.Shell) *command.Command {
	var (
		flags  operationFlags
		filter testFilter
		logs   bool
		f      = &command.Flags{}
	)
	flags.add(f)
	f.Toggle(&logs, "logs", "Print the logs of the tests that succeed too")
	f.Add(&filter, "list", "filter", "Select tests with name=TEST, or exclude them with !name=TEST")
	return &command.Command{
		Name: "test", Operands: "[OPTIONS] NAME", Short: "Run the tests of a release",
		Long:  "Runs the test hooks of the deployed revision, one at a time." + operationExitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "release", Reports: true,
		Run: withRelease(s, func(ctx context.Context, r *release) error { return r.test(ctx, &flags, filter, logs) }),
	}
}

func (r *release) test(ctx context.Context, flags *operationFlags, filter testFilter, logs bool) (err error) {
	deployed, ok := r.Deployed()
	if !ok {
		return fmt.Errorf("release %s has no deployed revision to test; see 'shoal app status %[1]s'", r.Name)
	}
	o := &operation{release: r, flags: flags}
	if o.mask, err = r.masker(ctx); err != nil {
		return err
	}
	content, err := r.content(ctx, deployed.Number)
	if err != nil {
		return err
	}
	request := appspec.Test{Options: flags.options}
	if request.Names, err = filter.apply(r.Name, content.Hooks); err != nil {
		return err
	}
	if len(request.Names) == 0 {
		r.shell.Report(appspec.Operation{Type: appspec.OpTest, Revision: deployed.Number})
		fmt.Fprintf(r.shell.Out, "Release %s has no tests to run.\n", r.Name)
		return nil
	}
	if err := o.start(ctx, func(ctx context.Context) (appspec.Result, error) { return r.api.TestRelease(ctx, r.Name, request) }); err != nil {
		return err
	}
	r.shell.Report(&o.Operation)
	if flags.detach {
		return o.printStarted()
	}
	err = o.wait(ctx)
	for _, step := range o.Operation.Steps {
		if logs && step.Type == appspec.StepHook && step.State == appspec.StepSucceeded {
			step.Logs = o.mask.Text(step.Logs)
			format.WriteHookLogs(r.shell.Out, step)
		}
	}
	if err == nil {
		fmt.Fprintf(r.shell.Out, "%d of %[1]d tests passed.\n", len(request.Names))
	}
	return err
}

// testFilter is the --filter of app test.
type testFilter struct{ include, exclude []string }

func (t *testFilter) Set(s string) error {
	for term := range strings.SplitSeq(s, ",") {
		switch key, name, _ := strings.Cut(term, "="); {
		case key == "name" && name != "":
			t.include = append(t.include, name)
		case key == "!name" && name != "":
			t.exclude = append(t.exclude, name)
		default:
			return errors.New("must be name=TEST or !name=TEST")
		}
	}
	return nil
}

func (t *testFilter) String() string { return "" }

// apply returns the services of the selected tests. A name may omit the release's prefix.
func (t *testFilter) apply(release string, hooks []appspec.Hook) ([]string, error) {
	var tests []string
	for _, h := range hooks {
		if slices.Contains(h.Events, appspec.OnTest) {
			tests = append(tests, h.Service.Name)
		}
	}
	matches := func(test string, names ...string) bool {
		return slices.Contains(names, test) || slices.Contains(names, strings.TrimPrefix(test, release+"_"))
	}
	for _, name := range slices.Concat(t.include, t.exclude) {
		if !slices.ContainsFunc(tests, func(test string) bool { return matches(test, name) }) {
			return nil, fmt.Errorf("release %s has no test %s; its tests are %q", release, name, tests)
		}
	}
	return slices.DeleteFunc(tests, func(test string) bool {
		return matches(test, t.exclude...) || len(t.include) > 0 && !matches(test, t.include...)
	}), nil
}
