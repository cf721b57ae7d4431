package tasklog

import (
	"net/url"
	"strconv"
	"time"

	"shoal/internal/apierr"
	"shoal/internal/text/timeutil"
)

// Path is the route of a Query.
const Path = "/shoal/v1/logs"

// Query selects the logs of a stack, a service or a task.
type Query struct {
	// Exactly one is set. Service may end in .SLOT or .SLOT.TASK, where TASK is the start of an ID.
	Stack, Service, Task string
	// Revision selects the tasks that ran this revision of Service; 0: all.
	Revision uint64
	// Container selects one container of each task: an init container, a sidecar, or "main".
	Container string
	Filter
	// Follow continues with new lines and new tasks, in the order in which they arrive.
	Follow bool
}

// Filter selects lines.
type Filter struct {
	Since time.Time `json:",omitzero"`
	Until time.Time `json:",omitzero"`
	// Grep is a regular expression in the syntax of Go.
	Grep string `json:",omitempty"`
	// Tail is how many of the matching lines are read from the end of each container's log; nil: all.
	Tail *int `json:",omitempty"`
}

// Searches reports whether the query also reads the logs of tasks that the cluster no longer lists.
func (q Query) Searches() bool {
	return !q.Since.IsZero() || q.Grep != "" || q.Revision != 0
}

// Check returns an error that names the invalid parameter.
func (q Query) Check() error {
	subjects := 0
	for _, name := range []string{q.Stack, q.Service, q.Task} {
		if name != "" {
			subjects++
		}
	}
	isReversed := !q.Until.IsZero() && q.Until.Before(q.Since)
	switch {
	case subjects != 1:
		return apierr.Invalid("specify exactly one of stack, service and task")
	case q.Revision != 0 && q.Service == "":
		return apierr.Invalid("revision requires a service")
	case q.Tail != nil && *q.Tail < 0:
		return apierr.Invalid(`invalid tail %d: use a number of lines, or "all"`, *q.Tail)
	case isReversed:
		return apierr.Invalid("until is before since: swap them")
	}
	_, err := q.Matcher()
	return err
}

// Values returns the parameters of the request.
func (q Query) Values() url.Values {
	values := url.Values{}
	for key, text := range map[string]string{"stack": q.Stack, "service": q.Service, "task": q.Task, "container": q.Container, "grep": q.Grep} {
		if text != "" {
			values.Set(key, text)
		}
	}
	for key, at := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !at.IsZero() {
			values.Set(key, at.UTC().Format(time.RFC3339Nano))
		}
	}
	if q.Revision != 0 {
		values.Set("revision", strconv.FormatUint(q.Revision, 10))
	}
	if q.Tail != nil {
		values.Set("tail", strconv.Itoa(*q.Tail))
	}
	if q.Follow {
		values.Set("follow", "true")
	}
	return values
}

// ParseQuery reads the parameters of a request. The caller completes the query if necessary, and checks it.
func ParseQuery(values url.Values) (q Query, err error) {
	q = Query{
		Stack: values.Get("stack"), Service: values.Get("service"), Task: values.Get("task"), Container: values.Get("container"),
		Grep: values.Get("grep"),
	}
	if q.Since, q.Until, err = timeutil.ParseRange(values, time.Now()); err != nil {
		return q, err
	}
	if text := values.Get("revision"); text != "" {
		if q.Revision, err = strconv.ParseUint(text, 10, 64); err != nil {
			return q, apierr.Invalid("invalid revision %.40q: use a number", text)
		}
	}
	if text := values.Get("follow"); text != "" {
		if q.Follow, err = strconv.ParseBool(text); err != nil {
			return q, apierr.Invalid("invalid follow %.40q: use true or false", text)
		}
	}
	q.Tail, err = ParseTail(values.Get("tail"))
	return q, err
}

// ParseTail returns Filter.Tail for a number of lines, "all" or "".
func ParseTail(text string) (lines *int, err error) {
	if text == "" || text == "all" {
		return lines, nil
	}
	count, err := strconv.Atoi(text)
	if err != nil || count < 0 {
		return nil, apierr.Invalid(`invalid tail %.40q: use a number of lines, or "all"`, text)
	}
	return &count, nil
}
