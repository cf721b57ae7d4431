// Package failurelog reads the output of a failed task for stacks, releases, service updates and the failure history.
// It stores nothing.
package failurelog

import (
	"context"
	"maps"
	"strings"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/internal/text/plain"
	"shoal/internal/text/redact"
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
	return ReadMasked(ctx, tail, t, maskOf(v, revision))
}

// MaskTestimony hides what Read hides in the output of a task and of its health checks.
func MaskTestimony(v *state.View, t *state.Task, said api.Testimony) api.Testimony {
	revision := v.Revision(t.ServiceID, t.Revision)
	if revision == nil {
		return api.Testimony{OOM: said.OOM, Missing: said.Missing}
	}
	mask := maskOf(v, revision)
	for i, line := range said.Output {
		said.Output[i] = mask.Replace(line)
	}
	for i, check := range said.Health {
		said.Health[i].Output = mask.Replace(check.Output)
	}
	return said
}

func maskOf(v *state.View, revision *state.Revision) *strings.Replacer {
	var variables []stackspec.Variable
	for r := range v.StackRevisions(revision.Spec.Labels[stackspec.Label]) {
		variables = append(variables, query.Deref(r.Inputs).Variables...)
	}
	placeholders := sensitive.InOutput(variables)
	maps.Copy(placeholders, sensitive.InOutput(revision))
	for _, value := range query.SecretValues(v, revision) {
		placeholders[value] = sensitive.Hidden
	}
	return redact.ReplacerOf(placeholders)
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
