package command

import (
	"encoding/json"
	"fmt"
	"io"
)

// Shell is one run of the command line: its streams, its connection and the
// values of the global flags.
type Shell struct {
	In      io.Reader
	Out     io.Writer
	Err     io.Writer
	Version string
	Getenv  func(string) string

	Host        Host     // values of the global flags
	showVersion bool     // value of --version, which is looked for before parsing
	Root        *Command // the tree, for help and completion
	Conn        *Conn    // made by the first command that needs it
}

// Connected is the address of the daemon that was spoken to.
func (s *Shell) Connected() string {
	if s.Conn == nil {
		return s.Host.Addr
	}
	return s.Conn.API.DaemonHost()
}

func (s *Shell) Close() {
	if s.Conn != nil {
		_ = s.Conn.API.Close() // only idle connections are left
	}
}

func (s *Shell) PrintJSON(v any) error {
	enc := json.NewEncoder(s.Out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "    ")
	return enc.Encode(v)
}

func (s *Shell) Warn(warnings []string) {
	for _, w := range warnings {
		if w != "" {
			fmt.Fprintln(s.Err, w)
		}
	}
}
