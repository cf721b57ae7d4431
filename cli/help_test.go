package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/cli/command"
)

func TestHelpFitsOneScreen(t *testing.T) {
	f := newFakeServer(t)
	for _, line := range []string{"--help", "-h", "help"} {
		stdout, _, code := f.run(t, line)
		lines := strings.Split(strings.TrimSuffix(stdout, "\n"), "\n")
		isWide := func(line string) bool { return len(line) > 80 }
		if code != 0 || len(lines) >= 24 || slices.ContainsFunc(lines, isWide) {
			t.Errorf("%s: exit %d, %d lines:\n%s", line, code, len(lines), stdout)
		}
	}
	_, commands, _ := strings.Cut(shortHelp, "Common Commands:")
	listed := regexp.MustCompile(`(?m)^  (\w+(?: \w+)?)  `).FindAllStringSubmatch(commands, -1)
	if len(listed) != 12 {
		t.Errorf("%d commands are listed", len(listed))
	}
	for _, m := range listed {
		if stdout, _, _ := f.run(t, append(strings.Fields(m[1]), "--help")...); !strings.HasPrefix(stdout, "Usage:  shoal "+m[1]+" ") {
			t.Errorf("%s --help: %s", m[1], stdout)
		}
	}
}

func TestHelpListsAllCommands(t *testing.T) {
	f := newFakeServer(t)
	for _, line := range []string{"help --all", "help -a", "--help --all"} {
		stdout, _, code := f.run(t, strings.Fields(line)...)
		for _, c := range testTree().Commands {
			if !c.Hidden && !strings.Contains(stdout, "\n  "+c.Name+" ") {
				t.Errorf("%s lacks %s", line, c.Name)
			}
		}
		if code != 0 || !strings.Contains(stdout, "Global Options:") {
			t.Errorf("%s: exit %d:\n%s", line, code, stdout)
		}
	}
}

func TestLongListsOfFlagsHaveHeadings(t *testing.T) {
	const maxFlags = 30
	matched := map[string]bool{}
	var walk func(c *command.Command)
	walk = func(c *command.Command) {
		counts := map[string]int{}
		for _, f := range c.Flags.List {
			counts[f.Topic]++
			for _, topic := range flagTopics[c.Path()] {
				for pattern := range strings.FieldsSeq(topic.patterns) {
					matched[pattern] = matched[pattern] || flagTopic{patterns: pattern}.has(f.Name)
				}
			}
		}
		for topic, count := range counts {
			if count > maxFlags {
				t.Errorf("%s has %d flags under the heading %q: add a topic", c.Path(), count, topic)
			}
		}
		for _, sub := range c.Commands {
			walk(sub)
		}
	}
	walk(testTree())
	for pattern, isMatched := range matched {
		if !isMatched {
			t.Errorf("no flag matches %q", pattern)
		}
	}
}

func TestSuggestionsDoWhatWasMeant(t *testing.T) {
	f := newCluster(t)
	for line, want := range map[string]string{
		"app rm wiki":                       "shoal app uninstall",
		"app rollback --to 3 wiki":          "shoal app rollback wiki 3",
		"backup ls data":                    "shoal volume backups data",
		"cluster add root@h4":               "shoal node add root@h4",
		"cluster update":                    "shoal cluster upgrade' or 'shoal update",
		"--context prod rollback shop 3":    "shoal --context prod rollback --to 3 shop",
		"job rm report":                     "shoal service rm report",
		"node cordon h1":                    "shoal node pause",
		"notify create chat https://a.test": "shoal notify add",
		"rollback shop 3":                   "shoal rollback --to 3 shop",
		"route add a.test":                  "shoal service update --route-add HOST:PORT SERVICE",
		"route add a.test:80 web":           "shoal service update --route-add a.test:80 web",
		"secret update key -":               "shoal secret set",
		"service stop web":                  "shoal service scale web=0",
		"stack status shop":                 "shoal status",
		"token add ci":                      "shoal token create",
		"volume backup ls data":             "shoal volume backups data",

		"apps list":              "shoal ls",
		"certs":                  "shoal route ls",
		"delete -f compose.yaml": "shoal stack rm' or 'shoal service rm",
		"git status":             "shoal git ls",

		"config:get A":    "",
		"prune":           "",
		"pull":            "",
		"job update":      "",
		"network restore": "",
		"node stop h1":    "",
		"secret backup":   "",
		"service stop":    "",
		"volume create-x": "shoal volume create",
	} {
		_, stderr, code := f.run(t, strings.Fields(line)...)
		_, rest, _ := strings.Cut(stderr, "Did you mean '")
		got, _, _ := strings.Cut(rest, "'?")
		if code == 0 || got != want {
			t.Errorf("%s: exit %d, %q; want %q", line, code, stderr, want)
		}
	}
	for word := range strings.FieldsSeq(`apps build cert certs chart compose config:set cordon delete destroy diff domains down drain get helm install
		plan ps:scale redeploy releases remove restart rm rollout scale ssh start stop svc uncordon uninstall upgrade`) {
		_, stderr, _ := f.run(t, word)
		suggested := regexp.MustCompile(`'shoal ([a-z ]+)'[ ?]`).FindAllStringSubmatch(stderr, -1)
		if len(suggested) == 0 {
			t.Errorf("%s: %q", word, stderr)
		}
		for _, m := range suggested {
			if err := checkCommandLine(testTree(), m[1]); err != nil {
				t.Errorf("%s: %v", word, err)
			}
		}
	}
	if writes := f.writes(); len(writes) > 0 {
		t.Errorf("requests %q", writes)
	}
	for _, line := range []string{"service ls -H ssh://h1", "service ls --host ssh://h1"} {
		flag := strings.Fields(line)[2]
		if _, stderr, _ := f.run(t, strings.Fields(line)...); !strings.Contains(stderr, "shoal "+flag+" ADDRESS service ls\n") {
			t.Errorf("%s: %q", line, stderr)
		}
	}
}
