package pages

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/dashboard/catalog"
	"shoal/internal/apierr"
	"shoal/internal/text/shellword"
)

const (
	actionTimeout = 30 * time.Second
)

// action is a button whose dialog asks for confirmation and shows the equivalent command.
type action struct {
	ID, Label    string
	Title, Text  string
	URL, Command string
	// Preview is the URL of a fragment that shows the effects. It is loaded when the dialog opens.
	Preview string
	// The values of Fields complete Command. Operands follow them.
	Operands string
	Fields   []field
	// Confirm is a name that the user must type. The browser checks it, and so does a route that is confirmed.
	Confirm string
	// HasPlan means that the first submission only shows what the second one does.
	HasPlan bool
	Allowed bool
	// Unavailable disables the button and says why.
	Unavailable string
	// Link replaces the button and its dialog with a link to URL.
	Link bool
}

type field struct {
	Name, Label, Type, Value string
	// Max is the upper limit of a number.
	Max               uint64
	Hint, Placeholder string
	// Flag and Unit surround the value in the command, or each line of a text area. Of a Secret, only Flag is shown.
	Flag, Unit       string
	Choices          []string
	Secret, Optional bool
}

// outcome reports an action that the managers have accepted.
type outcome struct {
	Message  string
	Warnings []string
	// Secret stays on the screen until the user dismisses it.
	Secret string
	// Plan means that nothing was changed yet.
	Plan *editPlan
}

// refusal reports an action that has failed.
type refusal struct {
	problem
	Violations []catalog.Violation
}

type performer func(context.Context, request) (outcome, error)

func (p *Pages) action(perform performer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), actionTimeout)
		defer cancel()
		done, err := perform(ctx, p.newRequest(r))
		if err == nil {
			p.render(w, http.StatusOK, "action-done", done)
			return
		}
		problem := problemOf(err)
		if problem.Status == http.StatusBadGateway || problem.Status == http.StatusGatewayTimeout {
			problem.Advice = "The change may still have been applied. Check before you try again. " + problem.Advice
		}
		p.render(w, problem.Status, "action-failed", refusal{problem, violationsOf(err)})
	}
}

// confirmed requires the name of the object in the form.
func confirmed(perform performer) performer {
	return func(ctx context.Context, r request) (outcome, error) {
		if r.text("confirm") != r.name() {
			return outcome{}, apierr.Invalid("nothing was changed: type the name %s to confirm", r.name())
		}
		return perform(ctx, r)
	}
}

// row is an object in a table, with its buttons.
type row[T any] struct {
	Item    T
	Actions []action
}

func withActions[T any](items []T, actions func(T) []action) []row[T] {
	return mapped(items, func(item T) row[T] { return row[T]{item, actions(item)} })
}

// mayChange is for objects that do not name their stack. The manager refuses those that the caller may only view.
func (r request) mayChange() bool {
	return r.Identity.Role == access.Deployer || r.Identity.Role == access.Admin
}

// text reads a field of the form, without surrounding space.
func (r request) text(name string) string { return strings.TrimSpace(r.PostFormValue(name)) }

// lines reads the lines of a text area that are not empty.
func (r request) lines(name string) (lines []string) {
	for line := range strings.Lines(r.text(name)) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// number reads a parameter that must be a non-negative integer.
func (r request) number(name string) (uint64, error) {
	n, err := strconv.ParseUint(r.FormValue(name), 10, 64)
	if err != nil {
		return 0, errdefs.ErrInvalidArgument.WithMessage(name + " must be a non-negative integer")
	}
	return n, nil
}

// command returns a shoal command line that is safe to paste into a POSIX shell.
func command(words ...string) string { return "shoal " + shellword.Join(words) }
