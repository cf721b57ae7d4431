package pages

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/shellword"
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
	// Field is optional. Its value completes Command.
	Field       field
	Destructive bool
	Allowed     bool
	// Unavailable disables the button and says why.
	Unavailable string
	// Link replaces the button and its dialog with a link to URL.
	Link bool
}

type field struct {
	Name, Label, Type, Value string
	// Max is the upper limit of a number.
	Max  uint64
	Hint string
}

// outcome reports an action that the managers have accepted.
type outcome struct {
	Message  string
	Warnings []string
}

type performer func(context.Context, request) (outcome, error)

func (p *Pages) action(perform performer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), actionTimeout)
		defer cancel()
		done, err := perform(ctx, newRequest(r))
		if err == nil {
			p.render(w, http.StatusOK, "action-done", done)
			return
		}
		problem := problemOf(err)
		if problem.Status == http.StatusBadGateway || problem.Status == http.StatusGatewayTimeout {
			problem.Advice = "The change may still have been applied. Check before you try again. " + problem.Advice
		}
		p.render(w, problem.Status, "action-failed", problem)
	}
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
