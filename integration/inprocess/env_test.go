package inprocess

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
)

func TestADeployerSetsAndUnsetsAVariable(t *testing.T) {
	t.Parallel()
	team := form(t, 1, 0).machines[0].deployer(t, "team", "--stack shop")
	const env = "service inspect --format {{.Spec.TaskTemplate.ContainerSpec.Env}} shop_web"
	deploy := team.deployLine("shop", "services: {web: {image: 'web:1', environment: {MODE: '${APP_MODE:-dev}'}, deploy: {update_config: {monitor: 10ms}}}}")
	team.must(deploy)
	team.refused("env set shop MODE=prod", "gets its value from APP_MODE")
	team.must("env set --dry-run shop APP_MODE=prod", "shop_web", "MODE=(hidden)")
	team.must(env, "[MODE=dev]")

	team.must("env set shop APP_MODE=prod")
	team.must(deploy, "no changes")
	team.must(env, "[MODE=prod]")
	team.must("env unset shop APP_MODE")
	team.must(env, "[MODE=dev]")
}

func TestAChangeOfAVariableChangesNothingElse(t *testing.T) {
	t.Parallel()
	manager := form(t, 1, 0).machines[0]
	admin := manager.admin(t)
	team := manager.deployer(t, "team", "--stack shop")
	deploy := team.deployLine("shop", `services:
  web:
    image: web:1
    command: [serve, '--key=${WORD}']
    environment: {SK: '${WORD}', PLAIN: first}
    labels: {auth: 'user:${WORD}'}
    privileged: ${DEBUG:-false}
    deploy: {replicas: '${COUNT:-1}', update_config: {monitor: 10ms}}`)
	team.must(deploy + " --env-file " + team.save("prod.env", "WORD=first-value"))
	for _, format := range []string{"", "-o json "} {
		plan := admin.must("env set --dry-run "+format+"shop WORD=second-value", "SK=(hidden) (changed)")
		if strings.Contains(plan, "-value") {
			t.Errorf("the plan has a value:\n%s", plan)
		}
	}

	const replicas = "service inspect --format {{.Spec.Mode.Replicated.Replicas}} shop_web"
	admin.must("service scale -d shop_web=0")
	admin.must("env set shop WORD=second-value")
	admin.must(replicas, "0")
	admin.refused("env set shop DEBUG=true", "a limited credential has stored the files", "privileged")
	admin.must("env set shop COUNT=2")
	admin.must(replicas, "2")
}

func TestOnlyItsOwnDeployReadsTheEnvFileThatATokenHasChosen(t *testing.T) {
	t.Parallel()
	manager := form(t, 1, 0).machines[0]
	admin := manager.admin(t)
	team := manager.deployer(t, "team", "--stack shop")
	file := team.save("compose.yaml", "services: {web: {image: 'web:1', environment: {SK: '${WORD}'}, deploy: {replicas: 0}}}")
	envFile := filepath.Join(filepath.Dir(file), "prod.env")
	harness.Must(t, os.WriteFile(envFile, []byte("WORD=first-value"), 0o600))
	deploy := "stack deploy --resolve-image never -c " + file + " shop"
	team.must(deploy + " --env-file " + envFile)
	team.must(deploy, "no changes")
	admin.refused(deploy, "a limited token has chosen")
	admin.must(deploy + " --env-file " + envFile)
}

func TestAVariableCanDisableAProfile(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	deploy := admin.deployLine("shop", `services:
  one: {image: web:1, profiles: [one], deploy: {replicas: 0}}
  two: {image: web:1, profiles: [two], deploy: {replicas: 0}}`)
	admin.must(deploy + " --env-file " + admin.save("prod.env", "COMPOSE_PROFILES=one"))
	admin.must("env set shop COMPOSE_PROFILES=two", "Creating service shop_two", "Removing service shop_one")
}

func TestAnotherProjectReplacesNoStack(t *testing.T) {
	t.Parallel()
	manager := form(t, 1, 0).machines[0]
	owner := manager.admin(t)
	owner.must(owner.deployLine("shop", "services: {web: {image: 'web:1', deploy: {replicas: 0}}}"))
	other := manager.admin(t)
	blog := other.deployLine("shop", "services: {blog: {image: 'web:1', deploy: {replicas: 0}}}")
	other.refused(blog, "define none of the services of stack shop")
	other.must(blog+" --prune", "Removing service shop_web")
}

func TestAVariableThatSelectsAnImageRollsBack(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	deploy := admin.deployLine("shop", "services: {web: {image: 'web:${TAG}', environment: ['V=${TAG}', 'L=${L:-x}'], deploy: {replicas: 0}}}")
	const container = "service inspect --format {{.Spec.TaskTemplate.ContainerSpec.Image}}{{.Spec.TaskTemplate.ContainerSpec.Env}} shop_web"
	admin.must(deploy + " --env-file " + admin.save("prod.env", "TAG=1"))
	admin.must("env set shop TAG=2")
	admin.must(deploy, "Keeping TAG", "no changes")
	admin.must("env set shop TAG=3")
	admin.must("rollback shop")
	admin.must("env set shop L=y")
	admin.must(container, "web:2[L=y V=2]")
	admin.must("env unset shop TAG")
	admin.must(container, "web:1[L=y V=1]")
}
