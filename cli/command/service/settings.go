package service

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/docker/cli/opts"

	"shoal/api"
	"shoal/api/netpolicy"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/cli/command"
	"shoal/cli/load/extension"
)

// settingFlags are the flags of the declared extensions.
type settingFlags struct {
	given map[string]*pair // the values, by the name in the declaration
	flags []*command.Flag  // those for api.Settings
}

func (s *serviceFlags) addSettings() {
	s.settings.given = map[string]*pair{}
	s.settings.flags = s.addDeclared(extension.Settings(&api.Settings{}, extension.Scope{Self: extension.Self}))
	s.run.settings = append(s.run.settings, setting{s.addDeclared(extension.Probes(&runspec.Probes{}).Keys), func(r *runspec.Spec) {
		r.Probes = cmp.Or(r.Probes, &runspec.Probes{})
		_ = s.settings.apply(extension.Probes(r.Probes).Keys) // the flags have checked their values
		if *r.Probes == (runspec.Probes{}) {
			r.Probes = nil
		}
	}})
	s.run.settings = append(s.run.settings, setting{s.addDeclared(extension.CSI(new(*runspec.CSI))), func(r *runspec.Spec) {
		_ = s.settings.apply(extension.CSI(&r.CSI)) // the flag has checked its value
	}})
	s.runText("identity", `Give replicas stable identities, with the hostnames IDENTITY-0, IDENTITY-1, ...; "" removes them`,
		func(r *runspec.Spec) *string { return &r.Identity })
}

// addDeclared adds and returns the flags of keys. They check each value on those keys, and
// keep it until the service's own spec is known.
func (s *serviceFlags) addDeclared(keys []extension.Key) []*command.Flag {
	first := len(s.List)
	for _, k := range keys {
		if k.Flag.Name == "" {
			continue
		}
		given, usage := &pair{}, cmp.Or(k.Flag.Usage, k.Help)
		s.settings.given[k.Flag.Name] = given
		add := opts.NewListOptsRef(&given.add, func(text string) (string, error) {
			if k.Words != nil && !slices.Contains(k.Words, text) {
				return "", fmt.Errorf("must be one of %s", command.QuoteAll(k.Words))
			}
			return text, k.Set(text)
		})
		var f *command.Flag
		if k.Remove == nil {
			f = s.Add(add, cmp.Or(k.Flag.Kind, "string"), k.Flag.Name, usage)
		} else {
			f = s.listFlag(add, opts.NewListOptsRef(&given.rm, checkRemoval(k)), "list", k.Flag.Name, "", usage)
		}
		f.Words = k.Words
		f.Wants(k.Flag.Wants)
		f.Def(k.Flag.Default)
	}
	return s.List[first:]
}

func checkRemoval(k extension.Key) opts.ValidatorFctType {
	return func(text string) (string, error) {
		if err := k.Remove(text); err != nil && !errors.Is(err, extension.ErrAbsent) {
			return "", err
		}
		return command.ValidateKey(text)
	}
}

// apply passes the values of the flags to keys, removals first.
func (s *settingFlags) apply(keys []extension.Key) (err error) {
	for _, k := range keys {
		given := cmp.Or(s.given[k.Flag.Name], &pair{})
		for _, text := range given.rm {
			err = errors.Join(err, k.Remove(text))
		}
		for _, text := range given.add {
			err = errors.Join(err, k.Set(text))
		}
	}
	return err
}

// applySettings returns the settings that the flags change. The others are nil.
func (s *serviceFlags) applySettings(old api.Settings, name string) (api.Settings, error) {
	old.Scheduling = cmp.Or(old.Scheduling, &schedspec.Policy{})
	old.NetworkPolicy = cmp.Or(old.NetworkPolicy, &netpolicy.Policy{})
	next := old
	err := s.settings.apply(extension.Settings(&next, extension.Scope{Self: name}))
	for field, value := range reflect.ValueOf(&next).Elem().Fields() {
		if reflect.DeepEqual(value.Interface(), reflect.ValueOf(old).FieldByIndex(field.Index).Interface()) {
			value.SetZero()
		}
	}
	return next, err
}
