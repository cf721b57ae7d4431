package app

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/cli/chart"
	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/internal/apierr"
)

// settingFlags are the options that are stored with a release.
type settingFlags struct {
	given appspec.Settings
	flags *command.Flags
}

func (s *settingFlags) add(f *command.Flags) {
	s.flags = f
	stack.AddIgnoreKindFlag(f, &s.given.IgnoreKinds)
	addSkipCRDsFlag(f, &s.given.SkipCRDs)
	f.Func(s.connect, "list", "connect",
		`Let the services reach those of another stack or release as NAME.STACK; upgrades keep the list, and "" clears it`)
}

func addSkipCRDsFlag(f *command.Flags, p *bool) {
	f.Toggle(p, "skip-crds", "Skip the crds/ directories of the chart instead of refusing them")
}

var stackNamePattern = regexp.MustCompile(`^[a-zA-Z0-9][\w.-]*$`)

func (s *settingFlags) connect(value string) error {
	for name := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == ',' }) {
		if !stackNamePattern.MatchString(name) {
			return errors.New("must be a name from 'shoal stack ls'")
		}
		s.given.Connect = append(s.given.Connect, name)
	}
	return nil
}

// apply sets each option from its flag, or else from the revision being upgraded.
func (s *settingFlags) apply(o *chart.RenderOptions) {
	if o.Previous != nil && o.Previous.Settings != nil {
		stored := o.Previous.Settings
		o.Connect, o.IgnoreKinds, o.SkipCRDs = stored.Connect, stored.IgnoreKinds, stored.SkipCRDs
	}
	if s.flags.Changed("connect") {
		o.Connect = slices.Compact(slices.Sorted(slices.Values(s.given.Connect)))
	}
	if s.flags.Changed("ignore-kind") {
		o.IgnoreKinds = s.given.IgnoreKinds
	}
	if s.flags.Changed("skip-crds") {
		o.SkipCRDs = s.given.SkipCRDs
	}
}

const (
	untilFinalized  = "WARNING: until you upgrade all managers and run 'shoal cluster finalize', "
	waitWarning     = untilFinalized + "operations always wait for the services, and do so before the post- hooks"
	settingsWarning = untilFinalized + "--connect, --ignore-kind and --skip-crds are not stored: repeat them for the next upgrade"
)

// mayBeUnsupported reports whether an error is of the kind that an older manager returns for an
// unknown field, or a newer one for a field above the cluster's feature level.
func mayBeUnsupported(err error) bool {
	return errdefs.IsInvalidArgument(err)
}

// sendDeploy requests an install or upgrade, without the fields of feature level 3 if it is refused with them.
func (r *release) sendDeploy(ctx context.Context, request appspec.Deploy) (appspec.Result, error) {
	var warnings []string
	if request.Wait != appspec.WaitBeforeHooks {
		warnings = append(warnings, waitWarning)
	}
	if request.Content.Settings != nil {
		warnings = append(warnings, settingsWarning)
	}
	send := func() (appspec.Result, error) {
		result, err := r.api.DeployRelease(ctx, r.Name, request)
		if apierr.UnknownField(err) == "Commit" { // such a manager records none
			request.Commit = stackspec.Commit{}
			return r.api.DeployRelease(ctx, r.Name, request)
		}
		return result, err
	}
	result, err := send()
	if len(warnings) > 0 && mayBeUnsupported(err) {
		request.Wait, request.Content.Settings = appspec.WaitBeforeHooks, nil
		result, err = send()
		result.Warnings = append(result.Warnings, warnings...)
	}
	return result, err
}

// sendRollback is sendDeploy for a rollback.
func (r *release) sendRollback(ctx context.Context, request appspec.Rollback) (appspec.Result, error) {
	result, err := r.api.RollbackRelease(ctx, r.Name, request)
	if request.Wait != appspec.WaitBeforeHooks && mayBeUnsupported(err) {
		request.Wait = appspec.WaitBeforeHooks
		result, err = r.api.RollbackRelease(ctx, r.Name, request)
		result.Warnings = append(result.Warnings, waitWarning)
	}
	return result, err
}
