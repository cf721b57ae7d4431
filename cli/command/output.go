package command

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"reflect"
	"strings"

	"shoal/cli/format"
	"shoal/core/sensitive"
	"shoal/internal/text/lazyregexp"
)

// document is the result of a command for --output.
type document struct {
	format string
	value  any
	mask   func(string) string
}

// Report sets the document that "--output json" or "yaml" prints in place of the command's text.
// It is printed even if the command then fails.
func (s *Shell) Report(v any) { s.document.value = v }

// ReportSpecs is Report for lists that include specs. It hides their sensitive fields.
func (s *Shell) ReportSpecs(v any) { s.Report(sensitive.Hide(v)) }

// MaskReport hides text in the strings of the document.
func (s *Shell) MaskReport(mask func(string) string) { s.document.mask = mask }

// Structured reports whether the document is printed.
func (s *Shell) Structured() bool { return s.document.format == "json" || s.document.format == "yaml" }

// addOutput adds --output to a command that calls Report.
func (s *Shell) addOutput(c *Command) {
	c.Flags.Choice(&s.document.format, "output,o", "Output format", "table", "json", "yaml")
	if !strings.HasPrefix(c.Operands, "[OPTIONS]") {
		c.Operands = strings.TrimSpace("[OPTIONS] " + c.Operands)
	}
	run := c.Run
	c.Run = func(ctx context.Context, args []string) error {
		if !s.Structured() || c.Flags.Changed("format") {
			return run(ctx, args)
		}
		out := s.Out
		s.Out = io.Discard
		if c.Flags.Find("wait") != nil { // its text is progress
			s.Out = s.Err
		}
		err := run(ctx, args)
		s.Out = out
		printErr := s.printDocument()
		return cmp.Or(err, printErr)
	}
}

func (s *Shell) printDocument() error {
	value := s.document.value
	if value == nil {
		return nil
	}
	if list := reflect.ValueOf(value); list.Kind() == reflect.Slice && list.Len() == 0 {
		value = []struct{}{} // not null
	}
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if s.document.mask != nil {
		data = maskStrings(data, s.document.mask)
	}
	if s.document.format == "yaml" {
		return format.WriteYAML(s.Out, json.RawMessage(data))
	}
	return s.PrintJSON(json.RawMessage(data))
}

var jsonString = lazyregexp.New(`"(\\.|[^"\\])*"`)

// maskStrings keeps JSON valid even if a hidden value looks like a number or a keyword.
func maskStrings(data []byte, mask func(string) string) []byte {
	return jsonString.ReplaceAllFunc(data, func(literal []byte) []byte {
		var text string
		_ = json.Unmarshal(literal, &text) // it has just been encoded
		masked, _ := json.Marshal(mask(text))
		return masked
	})
}
