package command

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// WriteManPages writes a section 1 page into dir for c and each command below it.
func WriteManPages(dir string, c *Command, version string) error {
	var page strings.Builder
	writeManPage(&page, c, version)
	if err := os.WriteFile(filepath.Join(dir, manName(c)+".1"), []byte(page.String()), 0o644); err != nil { //nolint:gosec // documentation
		return err
	}
	for _, sub := range c.Commands {
		if sub.Hidden {
			continue
		}
		if err := WriteManPages(dir, sub, version); err != nil {
			return err
		}
	}
	return nil
}

func manName(c *Command) string { return strings.ReplaceAll(c.Path(), " ", "-") }

// roff escapes text so that none of it is read as markup.
func roff(text string) string {
	return `\&` + strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "\n", "\n\\&").Replace(strings.TrimSpace(text))
}

func writeManPage(w io.Writer, c *Command, version string) {
	fmt.Fprintf(w, ".TH %q 1 \"\" %q \"shoal manual\"\n.nh\n.ad l\n", strings.ToUpper(manName(c)), "shoal "+version)
	fmt.Fprintf(w, ".SH NAME\n%s \\- %s\n.SH SYNOPSIS\n%s\n", manName(c), roff(c.Short), roff(c.usage()))
	if c.Long != "" {
		fmt.Fprintf(w, ".SH DESCRIPTION\n%s\n", roff(c.Long))
	}
	if len(c.Commands) > 0 {
		fmt.Fprintln(w, ".SH COMMANDS")
	}
	for _, sub := range c.Commands {
		if !sub.Hidden {
			fmt.Fprintf(w, ".TP\n.BR %s (1)\n%s\n", roff(manName(sub)), roff(sub.Short))
		}
	}
	if len(c.Flags.List) > 0 {
		fmt.Fprintln(w, ".SH OPTIONS")
	}
	for _, f := range c.Flags.sorted() {
		fmt.Fprintf(w, ".TP\n\\fB%s\\fR %s\n%s\n", roff(f.names()), roff(f.kind), roff(f.Usage+f.note()))
	}
	if len(c.Examples) > 0 {
		fmt.Fprintf(w, ".SH EXAMPLES\n.nf\n%s\n.fi\n", roff(strings.Join(c.Examples, "\n")))
	}
	if c.parent != nil {
		fmt.Fprintf(w, ".SH SEE ALSO\n.BR %s (1)\n", roff(manName(c.parent)))
	}
}
