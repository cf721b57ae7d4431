package stack

import (
	"context"

	"shoal/cli/command"
	"shoal/cli/load/compose"
)

const schemaHelp = `The schema has the keys of the Compose specification and shoal's x- keys, for completion and checks in an editor.
Save it as compose.schema.json, and begin the compose file with this line:

  # yaml-language-server: $schema=compose.schema.json`

func stackSchema(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "schema", Short: "Print the JSON schema of compose files", Long: schemaHelp, Max: 0,
		Run: func(context.Context, []string) error { return compose.WriteSchema(s.Out) },
	}
}
