package app

import (
	"errors"
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/cli/load/chart"
	"shoal/internal/text/lazyregexp"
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

var stackNamePattern = lazyregexp.New(`^[a-zA-Z0-9][\w.-]*$`)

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
