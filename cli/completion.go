package cli

import (
	"context"
	"embed"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"shoal/cli/command"
)

// completeCommand is what the scripts call: the words so far, the last of them
// unfinished. It never runs a command's action.
const completeCommand = "__complete"

//go:embed scripts
var scripts embed.FS

func completionCommand(s *command.Shell) *command.Command {
	shells := []string{"bash", "zsh", "fish"}
	return &command.Command{
		Name: "completion", Operands: "bash|zsh|fish", Short: "Print the completion script for a shell", Min: 1, Max: 1,
		Long:      "Load it with: source <(shoal completion bash)",
		Completes: strings.Join(shells, " "),
		Run: func(_ context.Context, args []string) error {
			if !slices.Contains(shells, args[0]) {
				return fmt.Errorf("unknown shell %q: must be one of %s", args[0], command.QuoteAll(shells))
			}
			script, err := scripts.ReadFile("scripts/" + args[0])
			if err != nil {
				return err
			}
			_, err = s.Out.Write(script)
			return err
		},
	}
}
