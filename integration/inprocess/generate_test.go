package inprocess

import (
	"strings"
	"testing"
)

// passwordFile has a service with the secret pw, as a file and as a variable.
func passwordFile(version, secret string) string {
	return `
services:
  db:
    image: web:1
    hostname: v` + version + `
    secrets: [pw]
    x-environment: {PASSWORD: {secret: pw}}
    deploy: {update_config: {monitor: 10ms}}
secrets:
  pw: ` + secret + "\n"
}

const generated = "{x-generate: true}"

// hasValue compares a secret without reading it: "secret set" creates no version for the value that it has.
func (u user) hasValue(secret, value string) {
	u.t.Helper()
	before := u.must("secret inspect --format {{.ID}} " + secret)
	u.must("secret set " + secret + " " + u.save("value", value))
	if after := u.must("secret inspect --format {{.ID}} " + secret); after != before {
		u.t.Errorf("secret %s did not have the value %q", secret, value)
	}
}

func TestGeneratedSecretOutlivesItsStack(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	dev := m.deployer(t, "dev", "--stack shop")
	first := dev.deployLine("shop", passwordFile("1", generated))
	dev.plans(strings.Replace(first, "deploy", "plan", 1), "shop_pw")
	admin.await("secret ls -q", "")
	dev.must(first)
	dev.must(first, "no changes")
	for _, printer := range []string{"stack export shop", "stack get shop"} {
		dev.must(dev.deployLine("shop", dev.must(printer, "x-generate: true")), "no changes")
	}

	dev.must(dev.deployLine("shop", passwordFile("2", generated)))
	dev.must("secret set shop_pw " + dev.save("value", "rotated"))
	rotated := strings.TrimSpace(dev.must("secret inspect --format {{.ID}} shop_pw"))
	const versions = "service inspect --format {{range.Spec.TaskTemplate.ContainerSpec.Secrets}}{{.SecretID}},{{end}}{{.Spec.TaskTemplate.ContainerSpec.Hostname}} shop_db"
	dev.must("stack rollback shop")
	dev.must(versions, rotated+","+rotated+",v1")
	dev.must(first+" --prune", "no changes")

	dev.must("stack rm shop", "Keeping generated secret shop_pw")
	admin.await("stack ls --format {{.Name}}", "")
	other := m.deployer(t, "other", "--stack blog")
	other.refused(other.deployLine("blog", passwordFile("1", "{x-generate: true, name: shop_pw}")), "already exists in stack shop")
	dev.must(first)
	dev.must(versions, rotated+","+rotated)

	dev.must("stack rm --volumes shop")
	admin.await("secret ls -q", "")
}

func TestAdoptingAGeneratedSecret(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	value := admin.save("value", "earlier")
	admin.must(admin.deployLine("file", passwordFile("1", "{file: "+value+"}")))
	admin.must(admin.deployLine("file", passwordFile("2", generated)), "no value is generated")
	admin.must("stack rollback file")
	admin.must("stack rm file", "Keeping generated secret file_pw")
	admin.hasValue("file_pw", "earlier")
	admin.must(admin.deployLine("file", passwordFile("1", "{file: "+admin.save("value", "later")+"}")), "replaces its generated value")
	admin.must("stack rm file", "Removing secret file_pw")
	admin.await("secret ls -q", "")

	admin.must("secret create pw " + value)
	admin.must(admin.deployLine("shop", passwordFile("1", "{external: true}")))
	dev := m.deployer(t, "dev", "--stack shop")
	dev.refused(dev.deployLine("shop", passwordFile("1", generated)), "requires the grant secret:pw")
	admin.must(admin.deployLine("shop", passwordFile("1", "{x-generate: true, name: pw}")), "used like an external secret")
	admin.must(admin.deployLine("shop", passwordFile("1", generated)), "keeps that of secret pw")
	admin.hasValue("shop_pw", "earlier")
}

func TestARotatedSecretStays(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	leaked := admin.save("pw", "leaked")
	admin.must("secret create shared " + leaked)
	for stack, c := range map[string]struct{ secret, definition string }{
		"shop": {"shop_pw", "{file: " + leaked + "}"},
		"blog": {"shared", "{external: true, name: shared}"},
	} {
		deploy := func(version string) { admin.must(admin.deployLine(stack, passwordFile(version, c.definition))) }
		deploy("1")
		deploy("2")
		admin.must("secret set " + c.secret + " " + admin.save("value", "rotated"))
		rotated := strings.TrimSpace(admin.must("secret inspect --format {{.ID}} " + c.secret))
		versions := "service inspect --format {{range.Spec.TaskTemplate.ContainerSpec.Secrets}}{{.SecretID}},{{end}}{{.Spec.TaskTemplate.ContainerSpec.Hostname}} " + stack + "_db"
		admin.must("stack rollback " + stack)
		admin.must(versions, rotated+","+rotated+",v1")
		deploy("3")
		admin.must(versions, rotated+","+rotated+",v3")
		admin.hasValue(c.secret, "rotated")
	}
}
