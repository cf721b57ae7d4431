package chart

import (
	"context"
	"errors"
	"io"

	"shoal/api/appspec"
)

// ValueFlags are the values given on the command line, in Helm's syntax.
type ValueFlags struct{ Files, Set, SetString, SetFile, SetJSON, SetLiteral []string }

// Reuse selects what an upgrade keeps of the previous revision's values.
type Reuse int

// The modes of Helm's upgrade command.
const (
	ReuseDefault         Reuse = iota // the previous values, unless new ones are given
	ReuseValues                       // --reuse-values
	ResetValues                       // --reset-values
	ResetThenReuseValues              // --reset-then-reuse-values
)

// RenderOptions describe the revision to render.
type RenderOptions struct {
	Release  string
	Revision uint64
	Upgrade  bool

	Values ValueFlags
	Stdin  io.Reader // read for the file name "-"

	// Previous is the revision being upgraded, or nil.
	Previous *appspec.Content
	Reuse    Reuse
	Lookup   appspec.Lookup

	SkipSchemaValidation bool
}

// Rendered is a rendered chart.
type Rendered struct {
	Content  appspec.Content
	Warnings []string
}

// Render renders a chart.
func Render(context.Context, *Chart, RenderOptions) (*Rendered, error) {
	return nil, errors.ErrUnsupported
}
