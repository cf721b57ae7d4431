package service

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/cli/opts"

	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/cli/command"
	"shoal/internal/constraint"
)

// schedulingFlags are the flags for schedspec.Policy.
type schedulingFlags struct {
	order                            string
	partition                        partitionValue
	budget                           budgetValue
	tolerate, affinity, nodeAffinity pair

	flags []*command.Flag // all of the above
}

func (s *serviceFlags) addScheduling() {
	f, first := &s.settings.scheduling, len(s.List)
	s.Choice(&f.order, "order", `Start and remove the replicas of a service with an identity ("ordered", "parallel")`, "ordered", "parallel")
	s.Add(&f.partition, "uint", "update-partition", "Keep the ordinals below this one on their revision during updates")
	s.Add(&f.budget, "budget", "disruption", `Disruption budget, such as "max_unavailable=1" or "min_available=50%"; "none" removes it`)
	ruleFlag(s, &f.tolerate, "tolerate", "Tolerated node taints", schedspec.ParseToleration).Wants("KEY[=VALUE][:EFFECT]")
	ruleFlag(s, &f.affinity, "affinity", "Placement near or apart from services", parseAffinity).
		Wants("near=SERVICE or apart=SERVICE|self, then [,scope=KEY][,weight=1-100]")
	ruleFlag(s, &f.nodeAffinity, "node-affinity", "Alternative or preferred nodes", parseNodeTerm).Wants("CONSTRAINT[;CONSTRAINT...][;weight=1-100]")
	f.flags = s.List[first:]
}

// addIdentity adds the one scheduling flag that replaces tasks.
func (s *serviceFlags) addIdentity() {
	s.runText("identity", `Give replicas stable identities, with the hostnames IDENTITY-0, IDENTITY-1, ...; "" removes them`,
		func(r *runspec.Spec) *string { return &r.Identity })
}

func ruleFlag[T any](s *serviceFlags, p *pair, name, what string, parse func(string) (T, error)) *command.Flag {
	valid := func(text string) (string, error) {
		_, err := parse(text)
		return text, err
	}
	return s.listFlag(opts.NewListOptsRef(&p.add, valid), opts.NewListOptsRef(&p.rm, valid), "list", name, "", what)
}

// apply returns the policy of the named service as the flags change it, or nil if they do not.
func (f *schedulingFlags) apply(old *schedspec.Policy, name string) (*schedspec.Policy, error) {
	if !slices.ContainsFunc(f.flags, func(flag *command.Flag) bool { return flag.Changed }) {
		return nil, nil
	}
	var p schedspec.Policy
	if old != nil {
		p = *old
	}
	if f.order != "" {
		p.Ordered = f.order == "ordered"
	}
	if f.partition.set {
		p.Partition = f.partition.ordinal
	}
	if f.budget.set {
		p.Disruption = f.budget.budget
	}
	named := func(text string) (schedspec.Affinity, error) {
		a, err := parseAffinity(text)
		if i := slices.Index(a.Services, "self"); i >= 0 {
			if a.Services[i] = name; name == "" {
				err = errors.New(`an affinity to "self" requires --name`)
			}
		}
		return a, err
	}
	var errs [3]error
	p.Tolerations, errs[0] = changeRules(p.Tolerations, f.tolerate, schedspec.ParseToleration)
	p.Affinity, errs[1] = changeRules(p.Affinity, f.affinity, named)
	p.NodeAffinity, errs[2] = changeRules(p.NodeAffinity, f.nodeAffinity, parseNodeTerm)
	return &p, errors.Join(errs[:]...)
}

// changeRules removes and adds rules, which are compared in the form that inspect prints.
func changeRules[T fmt.Stringer](old []T, given pair, parse func(string) (T, error)) ([]T, error) {
	rules := slices.Clone(old)
	for i, text := range slices.Concat(given.rm, given.add) {
		rule, err := parse(text)
		if err != nil {
			return nil, err
		}
		before := len(rules)
		rules = slices.DeleteFunc(rules, func(o T) bool { return o.String() == rule.String() })
		if i >= len(given.rm) {
			rules = append(rules, rule)
		} else if len(rules) == before {
			return nil, fmt.Errorf("cannot remove %q, which the service does not have; see 'shoal service inspect --pretty'", text)
		}
	}
	return rules, nil
}

func parseAffinity(text string) (a schedspec.Affinity, err error) {
	near := false
	for field := range strings.SplitSeq(text, ",") {
		switch key, value, _ := strings.Cut(strings.TrimSpace(field), "="); {
		case value == "":
			err = fmt.Errorf("%q has no value", field)
		case key == "near" || key == "apart":
			a.Services, a.Apart, near = append(a.Services, value), a.Apart || key == "apart", near || key == "near"
		case key == "scope":
			a.Scope, err = value, constraint.CheckKey(value)
		case key == "weight":
			a.Weight, err = parseWeight(value)
		default:
			err = fmt.Errorf("unknown option %q", key)
		}
		if err != nil {
			return a, err
		}
	}
	if near == a.Apart {
		return a, errors.New("specify either near or apart")
	}
	return a, nil
}

func parseNodeTerm(text string) (term schedspec.NodeTerm, err error) {
	for field := range strings.SplitSeq(text, ";") {
		field = strings.TrimSpace(field)
		if weight, ok := strings.CutPrefix(field, "weight="); ok {
			term.Weight, err = parseWeight(weight)
		} else {
			_, err = constraint.ParseStrict(field)
			term.Constraints = append(term.Constraints, field)
		}
		if err != nil {
			return term, err
		}
	}
	return term, nil
}

func parseWeight(text string) (int, error) {
	weight, err := strconv.Atoi(text)
	if err != nil || weight < 1 || weight > 100 {
		return 0, fmt.Errorf("weight %q must be from 1 to 100", text)
	}
	return weight, nil
}

type partitionValue struct {
	ordinal int
	set     bool
}

func (v *partitionValue) String() string { return "" }

func (v *partitionValue) Set(text string) (err error) {
	if v.ordinal, err = strconv.Atoi(text); err != nil || v.ordinal < 0 {
		return errors.New("must be an ordinal, or 0 to update all")
	}
	v.set = true
	return nil
}

type budgetValue struct {
	budget *schedspec.Budget
	set    bool
}

func (v *budgetValue) String() string { return "" }

func (v *budgetValue) Set(text string) error {
	v.budget, v.set = nil, true
	switch key, value, _ := strings.Cut(text, "="); {
	case text == "none":
		return nil
	case key == "max_unavailable" && value != "":
		v.budget = &schedspec.Budget{MaxUnavailable: value}
	case key == "min_available" && value != "":
		v.budget = &schedspec.Budget{MinAvailable: value}
	default:
		return errors.New(`must be max_unavailable=N, min_available=N or "none"; N may be a percentage`)
	}
	return v.budget.Validate()
}
