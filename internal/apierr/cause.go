package apierr

import (
	"errors"
	"regexp"
	"strings"
)

// Cause is one problem with an object of a stack.
type Cause struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Field is a path in the object's spec, such as TaskTemplate.ContainerSpec.Env or
	// Run.Sidecars[proxy].Probes. It is empty if the problem is the object as a whole.
	Field   string `json:"field,omitempty"`
	Message string `json:"message"`
}

func (c Cause) String() string { return c.Kind + " " + c.Name + ": " + c.Message }

type fieldError struct {
	error
	path string
}

func (e fieldError) Unwrap() error { return e.error }

// At records that err, which may be nil, is about a field. Nested calls build a path.
// The message and the kind do not change.
func At(field string, err error) error {
	if err == nil {
		return nil
	}
	return fieldError{err, strings.Trim(field+"."+Field(err), ".")}
}

// Field returns the path that At has recorded, or "".
func Field(err error) string {
	e, _ := errors.AsType[fieldError](err)
	return e.path
}

type detailedError struct {
	error
	message string
	causes  []Cause
}

func (e *detailedError) Error() string { return e.message }
func (e *detailedError) Unwrap() error { return e.error }

// Reword returns an error of the same kind as err with the given message and causes.
func Reword(err error, message string, causes ...Cause) error {
	return &detailedError{err, message, causes}
}

// Causes returns the problems that err lists.
func Causes(err error) []Cause {
	if e, ok := errors.AsType[*detailedError](err); ok {
		return e.causes
	}
	return nil
}

// List collects the problems of a stack, so that one attempt reports all of them.
type List struct {
	errs   []error
	causes []Cause
}

var rpcErrorPrefix = regexp.MustCompile(`rpc error: code = \w+ desc = `)

// Add records the errors of an object that are not nil. It omits Swarm's gRPC prefix.
func (l *List) Add(kind, name string, errs ...error) {
	for _, err := range errs {
		if joined, ok := err.(interface{ Unwrap() []error }); ok && err.Error() == errors.Join(joined.Unwrap()...).Error() {
			l.Add(kind, name, joined.Unwrap()...) // it has no text of its own
		} else if err != nil {
			message := rpcErrorPrefix.ReplaceAllString(err.Error(), "")
			l.errs = append(l.errs, err)
			l.causes = append(l.causes, Cause{Kind: kind, Name: name, Field: Field(err), Message: message})
		}
	}
}

// Err returns an error with a line for each problem, or nil.
func (l *List) Err() error {
	if len(l.errs) == 0 {
		return nil
	}
	var lines []string
	for _, c := range l.causes {
		lines = append(lines, c.String())
	}
	return Reword(errors.Join(l.errs...), strings.Join(lines, "\n"), l.causes...)
}
