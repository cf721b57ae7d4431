package pages

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/shellword"
)

const (
	actionTimeout = 30 * time.Second
	// updateAttempts limits how often an update is repeated because its object has changed.
	updateAttempts = 5
)

// action is a button whose dialog asks for confirmation and shows the equivalent command.
type action struct {
	ID, Label    string
	Title, Text  string
	URL, Command string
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

// retryStale repeats a read-modify-write update that has lost a race with another one.
func retryStale(update func() error) (err error) {
	for range updateAttempts {
		if err = update(); err == nil || !strings.Contains(err.Error(), "update out of sequence") {
			break
		}
	}
	return err
}

// command returns a shoal command line that is safe to paste into a POSIX shell.
func command(words ...string) string { return "shoal " + shellword.Join(words) }
