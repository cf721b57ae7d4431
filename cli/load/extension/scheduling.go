package extension

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/api/schedspec"
	"shoal/cli/load/option"
	"shoal/internal/text/constraint"
	"shoal/internal/text/keyvalue"
)

// Self is the name by which a service's affinity refers to the service.
const Self = "self"

// ErrAbsent means that a flag removes a rule that the service does not have.
var ErrAbsent = errors.New("which the service does not have; see 'shoal service inspect --pretty'")

func scheduling(p *schedspec.Policy, scope Scope) []Key {
	keys := []Key{
		{
			Name: "deploy.x-order", Title: "Order:\t", Help: "Start and remove the replicas of a service with an identity", Flag: Flag{Name: "order"},
			Type: oneWord(&p.Ordered, func(word string) bool { return word == "ordered" }, func(bool) string { return "ordered" }, "ordered", "parallel"),
		},
		{
			Name: "deploy.update_config.x-partition", Title: "Partition:", Type: count(&p.Partition),
			Help: "Keep the ordinals below this one on their revision during updates", Flag: Flag{Name: "update-partition", Kind: "uint"},
		},
		{
			Name: "deploy.x-disruption", Title: "Disruption:", Help: "Disruption budget",
			Type: optional(&p.Disruption, budget).withFlag(orNone(&p.Disruption, nil, parseBudget)),
			Flag: Flag{Name: "disruption", Kind: "budget", Usage: `Disruption budget, such as "max_unavailable=1" or "min_available=50%"; "none" removes it`},
		},
		{
			Name: "deploy.x-on-lost", Title: "Replace after:", Help: "What happens to the tasks of a node that is down", Type: onLost(&p.ReplaceAfter),
			Flag: Flag{Name: "replace-after", Kind: "duration", Usage: "Keep the tasks of an unreachable node for this long (8s to 24h; 0s removes it)"},
		},
		{
			Name: "deploy.x-priority", Title: "Priority:", Help: "Order in which waiting tasks are placed, highest first (-1000 to 1000)",
			Type: integer(&p.Priority, -schedspec.MaxPriority, schedspec.MaxPriority, "must be an integer from -1000 to 1000"),
			Flag: Flag{Name: "priority", Kind: "int"},
		},
		{
			Name: "deploy.placement.x-node-affinity", Title: "Node affinity:", Type: rules(&p.NodeAffinity, nodeTerm, parseNodeTerm),
			Help: "Alternative or preferred nodes", Flag: Flag{Name: "node-affinity", Wants: "CONSTRAINT[;CONSTRAINT...][;weight=1-100]"},
		},
		{
			Name: "deploy.placement.x-affinity", Title: "Affinity:", Type: rules(&p.Affinity, scope.affinity, scope.parseAffinity),
			Help: "Placement near or apart from services",
			Flag: Flag{Name: "affinity", Wants: "near=SERVICE or apart=SERVICE|self, then [,scope=KEY][,weight=1-100]"},
		},
		{
			Name: "deploy.placement.x-tolerate", Title: "Tolerations:", Type: rules(&p.Tolerations, toleration, schedspec.ParseToleration),
			Help: "Tolerated node taints", Flag: Flag{Name: "tolerate", Wants: "KEY[=VALUE][:EFFECT]"},
		},
	}
	keys = slices.Insert(keys, 1, updateKeys(p)...)
	for i := range keys {
		keys[i].Section = "Scheduling"
	}
	return keys
}

func updateKeys(p *schedspec.Policy) []Key {
	return []Key{
		{
			Name: "deploy.update_config.x-retries", Title: "Update retries:", Type: count(&p.UpdateRetries),
			Help: "Restarts of a new task before an update counts it as failed",
		},
		{
			Name: "deploy.update_config.x-parallelism", Title: "Update share:", Help: "Percentage of tasks replaced at a time; overrides parallelism",
			Type: scalar("text", &p.UpdatePercent, parsePercent, func(n int) string { return strconv.Itoa(n) + "%" }),
		},
		{
			Name: "deploy.update_config.x-recreate", Title: "Recreate:", Type: boolean(&p.Recreate),
			Help: "Stop all outdated tasks before a new one starts",
		},
	}
}

func onLost(replaceAfter *time.Duration) Type {
	after := duration(replaceAfter)
	t := mapping(key("replace_after", "How long after its node's last heartbeat a task is replaced", after))
	t.show = after.show
	t.write = func() any {
		if *replaceAfter == 0 {
			return nil
		}
		return Export(t.Keys)
	}
	return t.withFlag(after.Set)
}

func parsePercent(text string) (int, error) {
	digits, found := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(digits)
	if !found || err != nil || n < 1 || n > 100 {
		return 0, errors.New("use a percentage from 1% to 100%, or parallelism for a number of tasks")
	}
	return n, nil
}

// rules is a list whose items flags add and remove in the form that inspect prints.
func rules[T fmt.Stringer](p *[]T, item func(*T) Type, parse func(string) (T, error)) Type {
	without := func(rule T) []T {
		return slices.DeleteFunc(slices.Clone(*p), func(o T) bool { return o.String() == rule.String() })
	}
	t := list(p, item)
	t.Set = option.Setter(p, func(text string) ([]T, error) {
		rule, err := parse(text)
		return append(without(rule), rule), err
	})
	t.Remove = option.Setter(p, func(text string) ([]T, error) {
		rule, err := parse(text)
		if err == nil && len(without(rule)) == len(*p) {
			err = fmt.Errorf("cannot remove %q, %w", text, ErrAbsent)
		}
		return without(rule), err
	})
	return t
}

func toleration(p *schedspec.Toleration) Type {
	t := scalar("text", p, schedspec.ParseToleration, nil).required()
	t.write = func() any { return p.String() } // the zero value tolerates everything
	return t
}

func budget(b *schedspec.Budget) Type {
	return mapping(
		key("max_unavailable", "Number or percentage of tasks that may be unavailable", text(&b.MaxUnavailable)),
		key("min_available", "Number or percentage of tasks that must stay available", text(&b.MinAvailable)),
	).then(func(m Value) {
		if name := m.oneOf("max_unavailable", "min_available"); name != "" && b.Validate() != nil {
			m.Get(name).Fail("must be a number of tasks, or a percentage such as 25%%")
		}
	})
}

func parseBudget(text string) (*schedspec.Budget, error) {
	b, invalid := &schedspec.Budget{}, errors.New(`must be max_unavailable=N, min_available=N or "none"; N may be a percentage`)
	name, value := keyvalue.Cut(text)
	if err := setOption(budget(b).Keys, name, value, invalid); err != nil || value == "" {
		return nil, invalid
	}
	return b, b.Validate()
}

func weight(p *int) Key {
	return key("weight", "1 to 100 for a preference; without it, the rule is required",
		integer(p, 1, 100, "use 1 to 100 for a preference, or remove it for a requirement"))
}

func nodeTerm(term *schedspec.NodeTerm) Type {
	item := func(p *string) Type { return scalar("text", p, option.Constraint, nil).required() }
	return mapping(key("constraints", "Constraints that a node must all meet", list(&term.Constraints, item).required()), weight(&term.Weight))
}

func parseNodeTerm(text string) (term schedspec.NodeTerm, err error) {
	fields, _ := keyvalue.Split(text, ";")
	for _, field := range fields {
		if name, value := keyvalue.Cut(field); name == "weight" {
			err = cmp.Or(err, weight(&term.Weight).Set(value))
			continue
		}
		_, invalid := constraint.ParseStrict(field)
		term.Constraints, err = append(term.Constraints, field), cmp.Or(err, invalid)
	}
	if len(fields) == 0 {
		err = errors.New("empty value")
	}
	return term, err
}

func (s Scope) affinity(a *schedspec.Affinity) Type {
	scope := scalar("text", &a.Scope, func(name string) (string, error) { return name, constraint.CheckKey(name) }, nil)
	return mapping(
		key("near", "Services to run with", s.services(a, false)),
		key("apart", `Services to avoid; "self" spreads the replicas`, s.services(a, true)),
		key("scope", "Node attribute that defines nearness, such as node.labels.zone", scope),
		weight(&a.Weight),
	).then(func(m Value) { m.oneOf("near", "apart") })
}

// services is the key "near" or "apart" of a rule: one name or a list.
func (s Scope) services(a *schedspec.Affinity, apart bool) Type {
	t := Type{Kind: "text or list"}
	t.read = func(v Value) {
		for _, item := range v.oneOrMore() {
			a.Services, a.Apart = append(a.Services, s.Service(item)), apart
		}
	}
	t.write = func() any {
		if a.Apart != apart {
			return nil
		}
		return exportEach(a.Services, func(name *string) string { return strings.TrimPrefix(*name, s.Stack+"_") })
	}
	t.Set = func(name string) error {
		switch {
		case len(a.Services) > 0 && a.Apart != apart:
			return errNearOrApart
		case name == Self && s.Self == "":
			return errors.New(`an affinity to "self" requires --name`)
		case name == Self:
			name = s.Self
		}
		a.Services, a.Apart = append(a.Services, name), apart
		return nil
	}
	return t
}

var errNearOrApart = errors.New("specify either near or apart")

func (s Scope) parseAffinity(text string) (a schedspec.Affinity, err error) {
	fields, err := keyvalue.Fields(text)
	for _, field := range fields {
		name, value := keyvalue.Cut(strings.TrimSpace(field))
		if value == "" {
			return a, fmt.Errorf("%q has no value", field)
		}
		err = cmp.Or(err, setOption(s.affinity(&a).Keys, name, value, fmt.Errorf("unknown option %q", name)))
	}
	if len(a.Services) == 0 {
		return a, cmp.Or(err, errNearOrApart)
	}
	return a, err
}
