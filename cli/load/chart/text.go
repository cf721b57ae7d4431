package chart

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
)

var logMutex sync.Mutex //nolint:gochecknoglobals // guards the default logger, which is global

// captureWarnings returns what Helm writes to the default logger during a call. The
// built-in logger cannot be restored, so later entries go to standard error as text.
func captureWarnings(call func()) []string {
	logMutex.Lock()
	defer logMutex.Unlock()
	handler := &warningHandler{Handler: slog.NewTextHandler(os.Stderr, nil)}
	slog.SetDefault(slog.New(handler))
	defer slog.SetDefault(slog.New(handler.Handler))
	call()
	return handler.warnings
}

type warningHandler struct {
	slog.Handler
	warnings []string
}

// Handle removes the values that Helm appends in parentheses, because they may be secret.
func (h *warningHandler) Handle(_ context.Context, r slog.Record) error {
	text, _, _ := strings.Cut(strings.TrimPrefix(r.Message, "warning: "), " (")
	for attr := range r.Attrs {
		text += ", " + attr.String()
	}
	if !slices.Contains(h.warnings, text) {
		h.warnings = append(h.warnings, text)
	}
	return nil
}
