package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// fromFiles returns a deploy of stateless services that get the variable PW.
func fromFiles(image string, password stackspec.Variable, services ...string) stackspec.Deploy {
	password.Name = "PW"
	d := stackspec.Deploy{Atomic: true, Inputs: &stackspec.Inputs{Variables: []stackspec.Variable{password}}}
	d.Spec.Networks = chart("web:1").Spec.Networks
	for _, name := range services {
		s := service(name, image)
		s.TaskTemplate.ContainerSpec.Env = []string{"URL=db://" + password.Value + "@" + image}
		d.Spec.Services = append(d.Spec.Services, s)
		d.Inputs.Services = append(d.Inputs.Services, s.Name)
	}
	return d
}

func inFile(value string) stackspec.Variable {
	return stackspec.Variable{Value: value, Origin: stackspec.FromFile, File: ".env"}
}

func (c *cluster) storedPassword() string {
	if in := get[stackspec.StoredInputs](c, shopStack+"/inputs").Inputs; in != nil {
		return in.Variables[0].Value
	}
	return "none"
}

func (c *cluster) serviceNames() string {
	var names []string
	for _, s := range sortedServices(c) {
		names = append(names, strings.TrimPrefix(s.Spec.Name, "shop_"))
	}
	return strings.Join(names, " ")
}

func sortedServices(c *cluster) []swarm.Service {
	services := get[[]swarm.Service](c, "/services")
	slices.SortFunc(services, func(a, b swarm.Service) int { return strings.Compare(a.Spec.Name, b.Spec.Name) })
	return services
}

func TestOnlyADeployThatWorksStoresItsInputs(t *testing.T) {
	run(t, func(c *cluster) {
		c.post(shopStack, fromFiles("broken", inFile("one"), "web"))
		c.wait(time.Minute)
		c.equal("after a failed first deploy", c.storedPassword(), "none")
		c.deploys(stackspec.Deployed, fromFiles("web:1", inFile("one"), "web"))
		c.deploys(stackspec.RolledBack, fromFiles("broken", inFile("two"), "web"))
		c.equal("after a rollback", c.storedPassword(), "one")

		unchanged := fromFiles("web:1", inFile("one"), "web")
		unchanged.Inputs.Variables[0].Value = "for a build"
		c.post(shopStack, unchanged)
		c.equal("after a deploy without changes", c.storedPassword(), "for a build")
		c.equal("for viewers", fmt.Sprint(get[[]stackspec.Variable](c, shopStack+"/variables")[0].Value), "")

		c.ok(c.request(http.MethodDelete, shopStack, nil, nil))
		c.wait(time.Minute)
		c.equal("after the removal", c.storedPassword(), "for a build")
		c.deploys(stackspec.Deployed, fromFiles("web:1", inFile("three"), "web"))
		c.ok(c.request(http.MethodDelete, shopStack+"?volumes=true", nil, nil))
		c.wait(time.Minute)
		c.equal("without data", c.storedPassword(), "none")
	})
}

func TestRollbackKeepsAnOverride(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, fromFiles("web:1", inFile("one"), "web"))
		c.deploys(stackspec.Deployed, fromFiles("web:2", inFile("two"), "web"))
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack+"/rollback", struct{}{}, &plan))
		c.contains(fmt.Sprint(plan.Warnings), "these variables return to revision 1: PW")
		c.wait(time.Minute)
		c.equal("after the rollback", c.storedPassword(), "one")

		c.deploys(stackspec.Deployed, fromFiles("web:2", inFile("one"), "web"))
		set := fromFiles("web:2", stackspec.Variable{Value: "new", Origin: stackspec.FromSet}, "web")
		set.FromStoredFiles = true
		c.deploys(stackspec.Deployed, set)
		c.refused(shopStack+"/rollback", struct{}{}, `"shoal rollback --to 3 shop"`)
		c.changeStack("/rollback?to=2", struct{}{})
		c.equal("past another value", c.web().Spec.TaskTemplate.ContainerSpec.Env[0], "URL=db://new@web:2")
		c.changeStack("/rollback?to=1", struct{}{})
		c.equal("stored and running", c.storedPassword()+" "+c.web().Spec.TaskTemplate.ContainerSpec.Env[0], "new URL=db://new@web:1")
	})
}

func TestServicesThatLeaveTheFiles(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, fromFiles("web:1", inFile("one"), "admin", "web"))
		byHand := service("tool", "tool:1")
		byHand.Labels = map[string]string{stackspec.Label: "shop"}
		c.post("/services/create", byHand)

		c.deploys(stackspec.RolledBack, fromFiles("broken", inFile("one"), "site"))
		c.contains(c.serviceNames(), "admin", "web")
		c.post("/services/create", withName(byHand, "shop_debug"))
		c.ok(c.request(http.MethodPost, shopStack, fromFiles("web:1", inFile("one"), "site"), nil))
		c.contains(c.serviceNames(), "admin debug site", "web")
		c.wait(time.Minute)
		c.equal("in the end", strings.TrimSuffix(c.serviceNames(), " tool"), "debug site")
	})
}

func withName(s stackspec.Service, name string) stackspec.Service {
	s.Name = name
	return s
}

func TestAStackWithoutInputsRefusesRemovals(t *testing.T) {
	run(t, func(c *cluster) {
		old := fromFiles("web:1", inFile("one"), "admin", "web")
		old.Inputs = nil
		c.deploys(stackspec.Deployed, old)
		next := fromFiles("web:1", inFile("one"), "web")
		c.refused(shopStack, next, "shop_admin; add --prune")
		next.KeepServices = true
		c.post(shopStack, next)
		next.KeepServices = false
		c.post(shopStack, next)
		c.equal("services", c.serviceNames(), "admin web")
	})
}

func TestAnOlderDeployDoesNotUndoANewerOne(t *testing.T) {
	deploysWeb := func(image string, want stackspec.Phase) func(*cluster) {
		return func(c *cluster) { c.deploys(want, stackOf(image)) }
	}
	for name, tc := range map[string]struct {
		base      uint64
		meanwhile func(*cluster)
		refusal   string
	}{
		"nothing has happened":     {2, func(*cluster) {}, ""},
		"another deploy":           {2, deploysWeb("web:4", stackspec.Deployed), "has deployed revision 3"},
		"another first deploy":     {0, func(*cluster) {}, "has deployed revision 2"},
		"a rollback":               {2, func(c *cluster) { c.changeStack("/rollback", struct{}{}) }, "has deployed revision 3"},
		"a recreated stack":        {9, func(*cluster) {}, "has deployed revision 2"},
		"the same request":         {2, deploysWeb("web:3", stackspec.Deployed), ""},
		"a deploy that was undone": {2, deploysWeb("broken", stackspec.RolledBack), ""},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deploys(stackspec.Deployed, stackOf("web:1"))
				c.deploys(stackspec.Deployed, stackOf("web:2"))
				tc.meanwhile(c)
				slow := stackOf("web:3")
				slow.BaseRevision = &tc.base
				if tc.refusal != "" {
					c.refused(shopStack, slow, tc.refusal)
				} else {
					c.ok(c.request(http.MethodPost, shopStack, slow, nil))
				}
			})
		})
	}
}

func TestARenamedServiceTakesOverItsVolume(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		named := func(name string) stackspec.Deploy {
			d := fromFiles("db:1", inFile("one"), name)
			d.Spec.Services[0] = mounting(d.Spec.Services[0], "shop_data")
			return d
		}
		c.changeStack("", named("db"))
		c.equal("deploy", string(c.changeStack("", named("store"))), string(stackspec.Deployed))
		c.equal("services", c.serviceNames(), "store")
	})
}
