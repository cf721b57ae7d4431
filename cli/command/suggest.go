package command

import (
	"slices"
	"strings"

	"shoal/internal/spelling"
)

const maxSuggestions = 4

func (c *Command) unknownCommand(word string) error {
	return usageError(1, c, "shoal: unknown command: %s %s%s", c.Path(), word, didYouMean(c.similarCommands(word)))
}

func (c *Command) unknownFlag(name string) error {
	var flags []string
	for _, f := range c.Flags.sorted() {
		flags = append(flags, "--"+f.Name)
	}
	similar := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return !strings.HasPrefix(flag, "--"+name+"-") })
	if len(similar) == 0 {
		similar = spelling.Closest(name, flags)
	}
	return usageError(CodeFlag, c, "unknown flag: --%s%s", name, didYouMean(similar))
}

// similarCommands returns the paths of the commands that word may mean in the group c. The right name in
// another group is more likely than a typo.
func (c *Command) similarCommands(word string) (paths []string) {
	suggest := func(group *Command, name string) {
		sub := group.find(name)
		if sub != nil && !sub.Hidden && !slices.Contains(paths, sub.Path()) {
			paths = append(paths, sub.Path())
		}
	}
	synonyms := map[string]string{
		"apply": "deploy", "cert": "certificate", "certs": "certificate", "compose": "stack", "delete": "rm",
		"describe": "inspect", "destroy": "rm", "svc": "service", "undo": "rollback",
	}
	suggest(c, synonyms[word])
	suggest(c, strings.TrimSuffix(word, "s"))
	var names []string
	for _, sub := range c.Commands {
		names = append(append(names, sub.Name), sub.Aliases...)
		suggest(sub, word)
	}
	if c.parent != nil {
		suggest(c.parent, word)
	}
	if len(paths) == 0 {
		for _, name := range spelling.Closest(word, names) {
			suggest(c, name)
		}
	}
	return paths
}

// didYouMean returns a line to append to an error, or "".
func didYouMean(choices []string) string {
	if len(choices) == 0 {
		return ""
	}
	return "\nDid you mean '" + strings.Join(choices[:min(len(choices), maxSuggestions)], "' or '") + "'?"
}
