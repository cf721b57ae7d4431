package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/internal/text/spelling"
)

const maxSuggestions = 4

// synonyms lists, for a word, the commands that do what it says if its group has them. The first one is suggested.
//
//nolint:gochecknoglobals // immutable
var synonyms = map[string][]string{
	"add":      {"create"},
	"apply":    {"deploy"},
	"cordon":   {"pause"},
	"create":   {"add", "set"},
	"delete":   {"rm", "uninstall"},
	"describe": {"inspect", "status"},
	"destroy":  {"rm", "uninstall"},
	"inspect":  {"status"},
	"new":      {"create", "add"},
	"remove":   {"uninstall"},
	"revoke":   {"rm"},
	"rm":       {"uninstall"},
	"show":     {"inspect"},
	"uncordon": {"activate"},
	"undo":     {"rollback"},
	"unpause":  {"resume"},
	"update":   {"set", "upgrade", "deploy"},
}

// withoutGroup lists, for the words that other tools have at their top level, the commands that do the same here.
//
//nolint:gochecknoglobals // immutable
var withoutGroup = map[string][]string{
	"apps":       {"ls"},
	"build":      {"deploy"},
	"cert":       {"certificate"},
	"certs":      {"route ls"},
	"chart":      {"app"},
	"compose":    {"stack"},
	"config:set": {"service update"},
	"cordon":     {"node pause"},
	"delete":     {"stack rm", "service rm"},
	"destroy":    {"stack rm"},
	"diff":       {"stack diff"},
	"domains":    {"route ls"},
	"down":       {"stack rm"},
	"drain":      {"node drain"},
	"get":        {"ls", "ps", "service ls", "node ls"},
	"helm":       {"app"},
	"install":    {"app install"},
	"plan":       {"stack plan"},
	"ps:scale":   {"service scale"},
	"redeploy":   {"deploy"},
	"releases":   {"stack history"},
	"remove":     {"stack rm", "service rm"},
	"restart":    {"stack restart", "service restart"},
	"rm":         {"stack rm", "service rm"},
	"rollout":    {"status", "rollback", "service restart", "stack history"},
	"scale":      {"service scale"},
	"ssh":        {"exec"},
	"start":      {"stack start"},
	"stop":       {"stack stop"},
	"svc":        {"service"},
	"uncordon":   {"node activate"},
	"uninstall":  {"app uninstall"},
	"upgrade":    {"cluster upgrade", "app upgrade"},
}

// atTopLevel lists, for a group, the top-level commands that act on its objects. A namesake in
// another group would do something else, as `shoal update` would for `shoal secret update`.
//
//nolint:gochecknoglobals // immutable
var atTopLevel = map[string]string{
	"app":     "exec logs ps",
	"cluster": "backup ca doctor init join join-token leave recover restore status unlock unlock-key update",
	"git":     "history",
	"job":     "status why",
	"node":    "join leave status why",
	"route":   "why",
	"service": "attach cp exec port-forward rebalance run stats status why",
	"stack":   "status why",
}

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
	return usageError(CodeFlag, c, "unknown flag: --%s%s%s", name, didYouMean(similar), c.globalFlagHint("--"+name, c.root().Flags.Find(name)))
}

// globalFlagHint returns a line for the error about a global flag that follows the command, or "".
func (c *Command) globalFlagHint(typed string, global *Flag) string {
	if global == nil || global.Boolean {
		return ""
	}
	root := c.root().Name
	operand := map[string]string{"host": "ADDRESS", "context": "NAME"}[global.Name]
	return fmt.Sprintf("\nGlobal options go before the command: %s %s %s%s", root, typed, cmp.Or(operand, "FILE"), strings.TrimPrefix(c.Path(), root))
}

func (c *Command) root() *Command {
	if c.parent == nil {
		return c
	}
	return c.parent.root()
}

// similarCommands returns the paths of the commands that word may mean in the group c.
func (c *Command) similarCommands(word string) []string {
	if meant := withoutGroup[word]; c.parent == nil && meant != nil {
		return namesOf(meant, func(path string) string { return c.Name + " " + path })
	}
	inGroup := c.pathsOf(append(slices.Clone(synonyms[word]), strings.TrimSuffix(word, "s"))...)
	paths := append(inGroup[:min(1, len(inGroup))], c.namesakes(word)...)
	isSpelledRight := synonyms[word] != nil || c.root().hasCommand(word) || strings.Contains(word, ":") // "stop" is no typo of "top"
	if len(paths) > 0 || isSpelledRight {
		return paths
	}
	var names []string
	for _, sub := range c.Commands {
		names = append(append(names, sub.Name), sub.Aliases...)
	}
	return c.pathsOf(spelling.Closest(word, names)...)
}

// namesakes returns the path of the top-level command called word, if that acts on the objects of the group c.
func (c *Command) namesakes(word string) []string {
	if c.parent == c.root() && slices.Contains(strings.Fields(atTopLevel[c.Name]), word) {
		return c.parent.pathsOf(word)
	}
	return nil
}

// pathsOf returns the paths of the visible subcommands with these names.
func (c *Command) pathsOf(names ...string) (paths []string) {
	for _, name := range names {
		sub := c.find(name)
		if sub != nil && !sub.Hidden && !slices.Contains(paths, sub.Path()) {
			paths = append(paths, sub.Path())
		}
	}
	return paths
}

// hasCommand reports whether any command below c has this name.
func (c *Command) hasCommand(name string) bool {
	return c.find(name) != nil || slices.ContainsFunc(c.Commands, func(sub *Command) bool { return sub.hasCommand(name) })
}

// didYouMean returns a line to append to an error, or "".
func didYouMean(choices []string) string {
	if len(choices) == 0 {
		return ""
	}
	return "\nDid you mean '" + strings.Join(choices[:min(len(choices), maxSuggestions)], "' or '") + "'?"
}
