package format

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"shoal/api"
)

// WriteFindings prints what a host is like: what is not well first, each with
// what to do.
func WriteFindings(out io.Writer, found []api.Finding) error {
	tw := table(out)
	fmt.Fprintln(tw, "CHECK\tLEVEL\tDETAIL")
	var remedies []string
	for _, level := range []api.Level{api.Bad, api.Warn, api.Info, api.OK} {
		for _, f := range found {
			if f.Level != level {
				continue
			}
			fmt.Fprintf(tw, "%s\t%s\t%s\n", f.Check, f.Level, f.Detail)
			if f.Remedy != "" {
				remedies = append(remedies, f.Check+": "+f.Remedy)
			}
		}
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	writeRemedies(out, remedies)
	return nil
}

// maxListedNodes is the largest cluster whose nodes and pairs fit on a screen.
const maxListedNodes = 4

// WriteDiagnosis prints how the whole cluster is.
func WriteDiagnosis(out io.Writer, d api.Diagnosis) error {
	if len(d.Nodes) > maxListedNodes {
		writeDiagnosisSummary(out, d)
		return WriteNodeFindings(out, d)
	}
	tw := table(out)
	fmt.Fprintln(tw, "NODE\tCHECKS\tCOMPARED\tDIFFERED\tCLOCK")
	for _, n := range d.Nodes {
		if !n.Reached {
			fmt.Fprintf(tw, "%s\tunreachable\t-\t-\t-\n", n.Name)
			continue
		}
		compared, differed := "-", "-"
		if n.Audited {
			compared, differed = fmt.Sprint(n.Compared), fmt.Sprint(len(n.Differences))
		}
		fmt.Fprintf(tw, "%s\t%d\t%s\t%s\t%+dms\n", n.Name, n.Checks, compared, differed, n.Offset.Milliseconds())
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	if err := writePairs(out, d.Pairs); err != nil {
		return err
	}
	return WriteNodeFindings(out, d)
}

// WriteNodeFindings prints only what is not well in a diagnosis.
func WriteNodeFindings(out io.Writer, d api.Diagnosis) error {
	if len(d.Findings) == 0 {
		fmt.Fprintln(out, "\nNo problems found.")
		return nil
	}
	fmt.Fprintln(out)
	tw := table(out)
	fmt.Fprintln(tw, "NODE\tCHECK\tLEVEL\tDETAIL")
	findings, remedies := groupFindings(d)
	for _, f := range findings {
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", f.Node, f.Check, f.Level, f.Detail)
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	writeRemedies(out, remedies)
	return nil
}

func writePairs(out io.Writer, pairs []api.Pair) error {
	if len(pairs) == 0 {
		return nil
	}
	fmt.Fprintln(out)
	tw := table(out)
	fmt.Fprintln(tw, "FROM\tTO\tTCP\tMTU\tMESH\tMESH-MTU")
	for _, p := range pairs {
		mesh, meshMTU := "-", "-"
		if p.HasMesh {
			mesh, meshMTU = took(p.MeshRTT), number(p.MeshMTU)
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\t%s\t%s\n", p.From, p.To, took(p.RTT), number(p.MTU), mesh, meshMTU)
	}
	return tw.Flush()
}

func took(d time.Duration) string {
	if d == 0 {
		return "none"
	}
	return fmt.Sprintf("%.1fms", d.Seconds()*1000)
}

func number(n int) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

func writeRemedies(out io.Writer, remedies []string) {
	if len(remedies) > 0 {
		fmt.Fprintf(out, "\nWhat to do:\n  %s\n", strings.Join(slices.Compact(remedies), "\n  "))
	}
}

func table(out io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(out, 10, 1, 3, ' ', 0) }
