package service

import (
	"context"
	"io"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/cli/command"
	"shoal/core/specdiff"
)

// AddShowValues adds the flag that makes a plan or a diff show the sensitive fields.
func AddShowValues(f *command.Flags, showsValues *bool) {
	f.Toggle(showsValues, "show-values", "Show the values of variables, arguments, labels, headers and configs, which may be passwords")
}

// PrintMasked prints a diff or plan of a stack. If the stack belongs to a release, that
// release's sensitive values are hidden.
func PrintMasked(ctx context.Context, s *command.Shell, stack string, write func(io.Writer) error) error {
	if stack == "" {
		return write(s.Out)
	}
	api, err := s.Connect()
	if err != nil {
		return err
	}
	stored, err := api.ReleaseLookup(ctx, stack)
	if errdefs.IsNotFound(err) || errdefs.IsPermissionDenied(err) { // stacks without a release, and viewers, whose specs are redacted
		return write(s.Out)
	}
	if err != nil {
		return err
	}
	var text strings.Builder
	if err := write(&text); err != nil {
		return err
	}
	stored.Names = append(stored.Names, "stack "+stack)
	mask := specdiff.NewReleaseMasker(stored).Text
	s.MaskReport(mask)
	_, err = io.WriteString(s.Out, mask(text.String()))
	return err
}
