package stack

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"shoal/api/stackspec"
)

// printFiles names the files of a deploy, because some are read without being asked for.
func printFiles(w io.Writer, paths []string) {
	const maxFiles = 10
	dir, _ := os.Getwd() // without it, paths stay absolute
	var names []string
	for _, path := range paths[:min(len(paths), maxFiles)] {
		if relative, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(relative) {
			path = relative
		}
		names = append(names, path)
	}
	if len(paths) > maxFiles {
		names = append(names, fmt.Sprintf("and %d more files", len(paths)-maxFiles))
	}
	if len(names) > 0 {
		fmt.Fprintln(w, "Using", strings.Join(names, ", "))
	}
}

// printRestarts prints each reason for new tasks once, with its services.
func printRestarts(w io.Writer, plan stackspec.Plan) {
	var reasons []string
	services := map[string][]string{}
	for _, a := range plan.Actions {
		if a.Reason == "" {
			continue
		}
		if services[a.Reason] == nil {
			reasons = append(reasons, a.Reason)
		}
		services[a.Reason] = append(services[a.Reason], a.Name)
	}
	for _, reason := range reasons {
		fmt.Fprintf(w, "Restarting %s: %s\n", strings.Join(services[reason], ", "), reason)
	}
}
