// Package problem reports errors and gaps in the files that a stack is made from.
package problem

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

// maxShown limits the length of an error.
const maxShown = 20

// Join returns an error with a line for each problem, or nil.
func Join(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	if extra := len(problems) - maxShown; extra > 0 {
		problems = append(problems[:maxShown:maxShown], fmt.Sprintf("and %d more", extra))
	}
	return errdefs.ErrInvalidArgument.WithMessage(strings.Join(problems, "\n"))
}

// Locator formats a cause with its file and line. It returns "" for an object that the files do not define.
type Locator func(apierr.Cause) string

// Locate adds files and lines to a manager's error, which may be nil. The message of an
// error without causes goes through byText.
func Locate(err error, locate Locator, byText func(message string) string) error {
	if err == nil {
		return nil
	}
	var lines []string
	for _, c := range apierr.Causes(err) {
		lines = append(lines, cmp.Or(locate(c), c.String()))
	}
	if len(lines) == 0 {
		return apierr.Reword(err, byText(err.Error()))
	}
	return apierr.Reword(err, strings.Join(lines, "\n"))
}

var errorSubject = lazyregexp.New(`^(?:Error response from daemon: )?(\w+) (\S+): (.*)`)

// LocateText locates the lines of a message that begin with "KIND NAME: ".
func LocateText(message string, locate Locator) string {
	lines := strings.Split(message, "\n")
	for i, line := range lines {
		if m := errorSubject.FindStringSubmatch(line); m != nil {
			lines[i] = cmp.Or(locate(apierr.Cause{Kind: m[1], Name: m[2], Message: m[3]}), line)
		}
	}
	return strings.Join(lines, "\n")
}

var pathSegment = lazyregexp.New(`\[[^]]*]|[^.[]+`)

// Segments splits a path such as Run.Sidecars[proxy].Env. Subscripts keep their brackets.
func Segments(path string) []string {
	return pathSegment.FindAllString(path, -1)
}
