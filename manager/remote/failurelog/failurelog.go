// Package failurelog reads the output of a failed task for stacks, releases, service updates and the failure history.
// It stores nothing.
package failurelog

import (
	"context"
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/core/specdiff"
	"shoal/internal/text/plain"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// MaxBytes limits the output of one task.
	MaxBytes = 32 << 10
	// shortLineBytes is what remains of a long line in output that exceeds its limit.
	shortLineBytes = 500
)

// Read returns the last lines of t, which may be nil, without its secrets and passwords.
func Read(ctx context.Context, tail controller.Tail, v *state.View, t *state.Task) string {
	if t == nil {
		return ""
	}
	revision := v.Revision(t.ServiceID, t.Revision)
	if revision == nil { // its secrets are unknown
		return ""
	}
	c := query.Deref(revision.Spec.TaskTemplate.ContainerSpec)
	passwords := specdiff.Passwords(slices.Concat(c.Env, c.Command, c.Args))
	return ReadMasked(ctx, tail, t, appspec.Mask(append(passwords, query.SecretValues(v, revision)...)...))
}

// ReadMasked is Read for a caller that knows the sensitive values.
func ReadMasked(ctx context.Context, tail controller.Tail, t *state.Task, mask *strings.Replacer) string {
	if tail == nil || t == nil || !t.Status.HasContainer() {
		return ""
	}
	// Masking comes first, because trimming could split a value.
	return Trim(mask.Replace(tail.Text(ctx, t, appspec.MaxLogLines)), MaxBytes)
}

// Trim fits text into maxBytes. It shortens long lines before it drops the oldest, because
// a stack trace often follows its cause.
func Trim(text string, maxBytes int) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if len(text) <= maxBytes {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = plain.CutBytes(line, shortLineBytes+len("…"))
	}
	text = strings.Join(lines, "\n")
	for len(text) > maxBytes {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text
}
