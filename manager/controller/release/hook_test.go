package release_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"shoal/api/appspec"
)

func deletePolicy(policy string) part {
	return func(c *appspec.Content) {
		for i := range c.Hooks {
			c.Hooks[i].Service.Labels = map[string]string{"helm.sh/hook": "pre-install", "helm.sh/hook-delete-policy": policy}
		}
	}
}

func (c *cluster) hookRuns() string {
	var text strings.Builder
	for _, s := range get[appspec.Details](c, shop+"/revisions/1/details").HookRuns {
		fmt.Fprintf(&text, "%d %s %s", s.Revision, s.State, s.Logs)
	}
	return text.String()
}

func TestHookDeletePolicies(t *testing.T) {
	const succeeded, failed = "1 succeeded DSN=db://shop:(hidden)@db\n", "3 failed DSN=db://shop:(hidden)@db\n"
	for policy, want := range map[string][2]string{
		"":                            {succeeded, failed},
		"before-hook-creation":        {succeeded, failed},
		"hook-succeeded":              {"", failed},
		"hook-failed":                 {succeeded, ""},
		"hook-failed, Hook-Succeeded": {"", ""},
	} {
		run(t, func(c *cluster) {
			c.succeeds("", c.deploy(chart("web:1", migration("job"), password("shop_pw", "sesame"), deletePolicy(policy))))
			c.succeeds("", c.deploy(chart("web:2")))
			c.elect()
			c.equal(policy+" after a success", c.hookRuns(), want[0])
			c.equal("secret pruned", fmt.Sprint(c.store.View().SecretByName("shop_pw") == nil), "true")
			c.fails("", c.deploy(chart("web:3", migration("broken"), password("shop_pw", "sesame"), deletePolicy(policy))), "shop_migrate")
			c.equal(policy+" after a failure", c.hookRuns(), want[1])
			c.equal("services", c.services(), "db=db:1 web=web:2")
			c.succeeds("/uninstall", appspec.Uninstall{})
			c.equal("stacks", fmt.Sprint(c.store.View().StackNames()), "[]")
		})
	}
}

func TestHookOutputLogPolicies(t *testing.T) {
	const logs = "DSN=db://shop:(hidden)@db\n"
	for name, tc := range map[string]struct {
		labels        map[string]string
		printed, kept string
	}{
		"succeeded":  {labels: map[string]string{appspec.OutputLogPolicyLabel: "hook-succeeded"}, printed: logs},
		"both":       {labels: map[string]string{appspec.OutputLogPolicyLabel: "hook-failed, Hook-Succeeded"}, printed: logs},
		"failed":     {labels: map[string]string{appspec.OutputLogPolicyLabel: "hook-failed"}},
		"a kept run": {labels: map[string]string{"helm.sh/hook": "pre-install"}, kept: "1 succeeded " + logs},
		"a deleted run": {printed: logs, labels: map[string]string{
			"helm.sh/hook": "pre-install", "helm.sh/hook-delete-policy": "hook-succeeded", appspec.OutputLogPolicyLabel: "hook-succeeded",
		}},
	} {
		run(t, func(c *cluster) {
			labeled := func(content *appspec.Content) { content.Hooks[0].Service.Labels = tc.labels }
			c.succeeds("", c.deploy(chart("web:1", migration("job"), password("shop_pw", "sesame"), labeled)))
			steps := get[appspec.Release](c, shop).Operation.Steps
			i := slices.IndexFunc(steps, func(s appspec.Step) bool { return s.Type == appspec.StepHook })
			c.equal(name+": logs of the step", steps[i].Logs, tc.printed)
			c.equal(name+": kept runs", c.hookRuns(), tc.kept)
		})
	}
}

func TestLimitsOfHookRuns(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		c.succeeds("", c.deploy(chart("web:1", migration("job"))))
		c.equal("without Helm's annotation", c.hookRuns(), "")
		var hooks []part
		for i := range appspec.MaxHookRuns + 1 {
			hooks = append(hooks, hook(fmt.Sprint("job", i), "job", i, appspec.PreUpgrade))
		}
		c.succeeds("", c.deploy(chart("web:1", append(hooks, deletePolicy(""))...)))
		c.equal("oldest run", c.store.View().Release("shop").HookRuns[0].Hook, "shop_job1")
	})
}
