package command

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/overview"
	"shoal/api/runspec"
	"shoal/cli/format"
)

// ListFlags are what lists have in common.
type ListFlags struct {
	Format    string
	Quiet     bool
	NoTrunc   bool
	NoResolve bool
	Filter    opts.FilterOpt
}

// Add makes the flags; keys are the filters that the list knows.
func (l *ListFlags) Add(f *Flags, what string, keys ...string) {
	l.Filter = opts.NewFilterOpt()
	f.AddFormat(&l.Format)
	f.Toggle(&l.Quiet, "quiet,q", "Only display "+what)
	if len(keys) > 0 {
		f.Add(&FilterValue{&l.Filter, keys}, "filter", "filter,f", "Filter output by "+strings.Join(keys, ", ")+" (format: KEY=VALUE)")
	}
}

// NewList returns the flags of a list. Its --quiet prints what, and keys are its filters.
func NewList(what string, keys ...string) (*ListFlags, *Flags) {
	l, f := &ListFlags{}, &Flags{}
	l.Add(f, what, keys...)
	return l, f
}

// NewTaskList returns the flags for PrintTasks.
func NewTaskList(keys ...string) (*ListFlags, *Flags) {
	l, f := NewList("task IDs", keys...)
	f.Toggle(&l.NoTrunc, "no-trunc", "Do not truncate output")
	f.Toggle(&l.NoResolve, "no-resolve", "Do not map IDs to Names")
	return l, f
}

// AddFormat adds the --format flag of a table.
func (f *Flags) AddFormat(p *string) {
	f.Add((*TemplateValue)(p), "string", "format", "Print with \"table TEMPLATE\", TEMPLATE (Go template) or \"json\"")
}

// TemplateValue is a --format that can be parsed.
type TemplateValue string

// Set implements value.
func (t *TemplateValue) Set(s string) error {
	if err := format.Check(s); err != nil {
		return err
	}
	*t = TemplateValue(s)
	return nil
}

func (t *TemplateValue) String() string { return string(*t) }

// FilterValue takes only filters that exist: a server that ignored one would
// answer with too much.
type FilterValue struct {
	*opts.FilterOpt
	Keys []string
}

// Set implements value.
func (v *FilterValue) Set(s string) error {
	key := strings.ToLower(strings.TrimSpace(KeyOf(s)))
	if !strings.Contains(s, "=") {
		return errors.New("bad format of filter (expected name=value)")
	}
	if slices.Contains(v.Keys, key) {
		return v.FilterOpt.Set(s)
	}
	return fmt.Errorf("invalid filter %q: must be one of %s", key, QuoteAll(v.Keys))
}

func (l *ListFlags) table() bool {
	return l.Format == "" || l.Format == "table" || strings.HasPrefix(l.Format, "table ")
}

// PrintTasks prints tasks as service ps and node ps do.
func (s *Shell) PrintTasks(ctx context.Context, apiClient *client.Client, tasks []api.Task, l *ListFlags) error {
	s.ReportSpecs(tasks)
	v := format.TaskView{
		Trunc: !l.NoTrunc && !l.Quiet, Indent: l.table(), Now: time.Now(),
		Service: func(id string) string { return id }, Node: func(id string) string { return id },
	}
	if !l.NoResolve && !l.Quiet {
		list, err := apiClient.ListServices(ctx, swarm.ServiceListOptions{})
		if err != nil {
			return err
		}
		if v.Indent {
			v.Sets = TaskSets(ctx, apiClient, slices.DeleteFunc(slices.Clone(list), func(s api.Service) bool {
				return !s.Rollout.TwoSets() || !slices.ContainsFunc(tasks, func(t api.Task) bool { return t.ServiceID == s.ID })
			})...)
		}
		services, nodes, err := names(ctx, apiClient, list)
		if err != nil {
			return err
		}
		v.Service, v.Node = nameOr(services), nameOr(nodes)
	}
	plain := make([]swarm.Task, len(tasks))
	v.Bound = map[string][]runspec.Port{}
	for i, t := range tasks {
		plain[i], v.Bound[t.ID] = t.Task, t.Spec.Run.BoundPorts()
	}
	return format.Write(s.Out, format.Tasks(), l.Format, l.Quiet, format.TaskRows(plain, v))
}

func nameOr(names map[string]string) func(string) string {
	return func(id string) string {
		if name := names[id]; name != "" {
			return name
		}
		return id
	}
}

// The sets of tasks in a canary or blue-green update.
const (
	OldSet = "old"
	NewSet = "new"
)

// TaskSets returns the set of the tasks of services that run two sets, by ID. Only an overview has their revisions.
func TaskSets(ctx context.Context, apiClient *client.Client, services ...api.Service) map[string]string {
	sets := map[string]string{}
	for _, s := range services {
		if !s.Rollout.TwoSets() {
			continue
		}
		o, _ := apiClient.Overview(ctx, overview.Query{Service: s.ID, Limit: overview.MaxTasks}) // the list is still correct without the marks
		for _, t := range o.Tasks {
			switch {
			case t.DesiredState != swarm.TaskStateRunning:
			case t.Revision >= s.Rollout.Revision:
				sets[t.ID] = NewSet
			default:
				sets[t.ID] = OldSet
			}
		}
	}
	return sets
}

// names returns the names of services and nodes by ID.
func names(ctx context.Context, apiClient *client.Client, serviceList []api.Service) (services, nodes map[string]string, err error) {
	nodeList, err := apiClient.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return nil, nil, err
	}
	services, nodes = map[string]string{}, map[string]string{}
	for _, s := range serviceList {
		services[s.ID] = s.Spec.Name
	}
	for _, n := range nodeList {
		nodes[n.ID] = n.Description.Hostname
		if n.Spec.Name != "" {
			nodes[n.ID] = n.Spec.Name
		}
	}
	return services, nodes, nil
}

// InspectFlags are what the inspect commands have in common.
type InspectFlags struct {
	Format string
	pretty bool
}

// Add registers the flags in f.
func (i *InspectFlags) Add(f *Flags) {
	f.Add((*TemplateValue)(&i.Format), "string", "format,f", "Print with TEMPLATE (Go template) or \"json\"")
	f.Toggle(&i.pretty, "pretty", "Print the information in a human friendly format")
}

// Check rejects conflicting flags.
func (i *InspectFlags) Check() error {
	if i.pretty && i.Format != "" {
		return errors.New("--format is incompatible with human friendly format")
	}
	return nil
}

// Inspect prints what get finds, and reports what it does not.
func (s *Shell) Inspect(i *InspectFlags, refs []string, get func(ref string) (any, []byte, error), pretty func(any)) error {
	if err := i.Check(); err != nil {
		return err
	}
	var errs []error
	var found []format.Object
	for _, ref := range refs {
		typed, raw, err := get(ref)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if i.pretty && !s.Structured() {
			pretty(typed)
			continue
		}
		found = append(found, format.Object{Typed: typed, Raw: raw})
	}
	if s.Structured() {
		var list bytes.Buffer
		errs = append(errs, format.Inspect(&list, "json", found))
		s.Report(json.RawMessage(list.Bytes()))
	}
	if !i.pretty {
		if i.Format == "" || i.Format == "json" || len(found) > 0 {
			errs = append(errs, format.Inspect(s.Out, i.Format, found))
		}
	}
	return errors.Join(errs...)
}
