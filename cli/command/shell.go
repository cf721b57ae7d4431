package command

import (
	"encoding/json"
	"fmt"
	"io"

	"shoal/api/client"
)

// Shell is one run of the command line: its streams, its connection and the
// values of the global flags.
type Shell struct {
	In      io.Reader
	Out     io.Writer
	Err     io.Writer
	Version string
	Getenv  func(string) string

	Host        Host           // values of the global flags
	showVersion bool           // value of --version, which is looked for before parsing
	Root        *Command       // the tree, for help and completion
	client      *client.Client // made by the first command that needs it
}

// Connected is the address of the daemon that was spoken to.
func (s *Shell) Connected() string {
	if s.client == nil {
		return s.Host.Addr
	}
	return s.client.DaemonHost()
}

// Close releases the connection to the daemon.
func (s *Shell) Close() {
	if s.client != nil {
		_ = s.client.Close() // only idle connections are left
	}
}

// PrintJSON prints v as indented JSON.
func (s *Shell) PrintJSON(v any) error {
	enc := json.NewEncoder(s.Out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "    ")
	return enc.Encode(v)
}

// Warn prints the non-empty warnings to standard error.
func (s *Shell) Warn(warnings []string) {
	for _, w := range warnings {
		if w != "" {
			fmt.Fprintln(s.Err, w)
		}
	}
}
