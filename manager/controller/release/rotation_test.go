package release_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
)

// withPassword returns a deploy whose service web gets the secret shop_pw. For "", that is external.
func withPassword(image, password string) stackspec.Deploy {
	d := fromFiles(image, inFile("one"), "web")
	file := &swarm.SecretReferenceFileTarget{Name: "pw", UID: "0", GID: "0"}
	d.Spec.Services[0].TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretName: "shop_pw", File: file}}
	if password != "" {
		d.Spec.Secrets = []swarm.SecretSpec{{Name: "shop_pw", Data: []byte(password)}}
	}
	return d
}

func (c *cluster) setPassword(password string) {
	c.t.Helper()
	c.post("/shoal/v1/secrets/shop_pw/set", api.ValueSetRequest{Data: []byte(password)})
	c.wait(time.Minute)
}

func (c *cluster) runsPassword(when, want string) {
	c.t.Helper()
	secret := c.store.View().Secret(c.web().Spec.TaskTemplate.ContainerSpec.Secrets[0].SecretID)
	c.equal("the password "+when, string(secret.Spec.Data), want)
}

func TestASetSecretOutlastsStaleFiles(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, withPassword("web:1", "leaked"))
		c.setPassword("first")
		c.setPassword("second")
		c.equal("drift", fmt.Sprint(get[stackspec.StoredInputs](c, shopStack+"/inputs").Drifted), "[]")

		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack, withPassword("web:1", "leaked"), &plan))
		c.equal("changed", fmt.Sprint(plan.Changed), "false")
		c.contains(fmt.Sprint(plan.Warnings), `secret shop_pw: keeps the value from "shoal secret set"`)
		c.deploys(stackspec.RolledBack, withPassword("broken", "from the file"))
		c.runsPassword("after a failed deploy", "second")
		for i, stale := range []string{"first", "second", "leaked"} {
			c.deploys(stackspec.Deployed, withPassword(fmt.Sprint("web:", i+2), stale))
			c.runsPassword("with the file "+stale, "second")
		}
		c.changeStack("/rollback?to=1", struct{}{})
		c.runsPassword("after a rollback", "second")

		c.deploys(stackspec.Deployed, withPassword("web:1", "new in the file"))
		c.runsPassword("after an edit of the file", "new in the file")
	})
}

func TestARollbackKeepsASetExternalSecret(t *testing.T) {
	run(t, func(c *cluster) {
		c.post("/secrets/create", swarm.SecretSpec{Name: "shop_pw", Data: []byte("leaked")})
		c.deploys(stackspec.Deployed, withPassword("web:1", ""))
		c.deploys(stackspec.Deployed, withPassword("web:2", ""))
		c.setPassword("new")
		c.changeStack("/rollback", struct{}{})
		c.equal("image", c.webImage(), "web:1")
		c.runsPassword("after a rollback", "new")
	})
}

func TestAFailedDeployReturnsToTheSecretThatRan(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, withPassword("web:1", "works"))
		c.setPassword("rejected")
		c.post(fmt.Sprint("/services/shop_web/update?rollback=previous&version=", c.web().Version.Index), c.web().Spec)
		c.wait(time.Minute)
		c.runsPassword("after the service's rollback", "works")
		c.deploys(stackspec.RolledBack, withPassword("broken", "works"))
		c.runsPassword("after a failed deploy", "works")
	})
}
