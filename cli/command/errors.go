package command

import (
	"fmt"
)

// ExitError ends the process with a code; a nil err prints nothing.
type ExitError struct {
	Code int
	Err  error
	See  string // a command line whose output says more
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// usageError is a command line that cannot be meant: one line, and where to
// read on.
func usageError(code int, c *Command, format string, args ...any) error {
	return &ExitError{Code: code, Err: fmt.Errorf(format, args...), See: c.Path() + " --help"}
}

// BadFlag refuses the value of a flag after parsing, in the words that a value
// refused while parsing gets.
func BadFlag(name, given, allowed string, args ...any) error {
	return &ExitError{Code: CodeFlag, Err: fmt.Errorf("invalid argument %q for %q flag: %s", given, "--"+name, fmt.Sprintf(allowed, args...))}
}

// Exit codes beside 0 and 1. Docker's meaning where Docker has one.
const (
	CodeFlag        = 125 // a flag that is unknown, or has a bad value
	CodeTimeout     = 124 // --wait-timeout passed before the service converged
	CodeInterrupted = 130 // Ctrl-C
)
