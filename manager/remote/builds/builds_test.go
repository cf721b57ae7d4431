package builds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// viewOf has a node for each description, which is a name and words such as builder, manager, down, old, arm and drained.
func viewOf(t *testing.T, descriptions ...string) *state.View {
	t.Helper()
	store := statetest.New()
	store.Put(&state.Cluster{FeatureLevel: state.Level})
	for _, description := range descriptions {
		is := func(word string) bool { return strings.Contains(description, word) }
		n := &state.Node{Capabilities: assignment.Capabilities()}
		n.ID = strings.Fields(description)[0]
		n.Description.Hostname = n.ID
		n.Description.Platform.Architecture = map[bool]string{false: "x86_64", true: "aarch64"}[is("arm")]
		n.Status.State = map[bool]swarm.NodeState{false: swarm.NodeStateReady, true: swarm.NodeStateDown}[is("down")]
		n.Spec.Role = map[bool]swarm.NodeRole{false: swarm.NodeRoleWorker, true: swarm.NodeRoleManager}[is("manager")]
		n.Spec.Availability = map[bool]swarm.NodeAvailability{true: swarm.NodeAvailabilityDrain}[is("drained")]
		n.Spec.Labels = map[string]string{imagespec.BuilderLabel: fmt.Sprint(is("builder"))}
		store.Put(n)
	}
	return store.View()
}

func TestChoiceOfABuilder(t *testing.T) {
	for _, c := range []struct {
		others         []string
		platform, want string
	}{
		{nil, "", "h1"},
		{[]string{"h2"}, "", "h1"},
		{[]string{"h2 builder", "h3"}, "", "h2"},
		{[]string{"h2 builder drained"}, "", "h2"},
		{[]string{"h2 builder drained", "h3 builder"}, "", "h3"},
		{[]string{"h2 builder down", "h4 builder arm", "h5 builder"}, "", "h5"},
		{[]string{"h2 builder", "h3 builder arm"}, "linux/arm64/v8", "h3"},
		{[]string{"h2 builder", "h3 builder arm"}, "linux/x86_64", "h2"},
		{[]string{"h2 builder", "h3 builder arm"}, "linux/aarch64", "h3"},
		{[]string{"h2 builder", "h3 builder arm"}, "arm64", "h3"},
		{[]string{"h2 builder"}, "pentium", `invalid platform "pentium"`},
		{[]string{"h2 builder down"}, "", "h2 is down"},
		{nil, "linux/arm64", "h1 is amd64"},
	} {
		v := viewOf(t, append(c.others, "h1 manager")...)
		n, err := chooseBuilder(v, v.Node("h1"), "shop", c.platform)
		if err == nil && n.ID != c.want || err != nil && (!strings.Contains(c.want, " ") || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%q for %q: %v, %v; want %s", c.others, c.platform, n, err, c.want)
		}
	}
}

func TestStacksSpreadAndStay(t *testing.T) {
	both := viewOf(t, "h1 manager", "h2 builder", "h3 builder")
	grown := viewOf(t, "h1 manager", "h2 builder", "h3 builder", "h4 builder")
	used := map[string]bool{}
	for i := range 20 {
		before, _ := chooseBuilder(both, both.Node("h1"), fmt.Sprint("stack", i), "")
		after, _ := chooseBuilder(grown, grown.Node("h1"), fmt.Sprint("stack", i), "")
		used[before.ID] = true
		if after.ID != before.ID && after.ID != "h4" {
			t.Errorf("stack %d moved from %s to %s", i, before.ID, after.ID)
		}
	}
	if len(used) != 2 {
		t.Errorf("20 stacks use only %v", used)
	}
}

func TestWhatAGrantAllows(t *testing.T) {
	deployer := func(grants ...access.Grant) access.Rights {
		return access.Rights{Role: access.Deployer, Stacks: []string{"shop"}, Grants: grants}
	}
	for i, c := range []struct {
		rights  access.Rights
		request imagespec.BuildRequest
		want    string
	}{
		{deployer(access.Build), imagespec.BuildRequest{Dockerfile: "# syntax=docker/dockerfile:1.7\nFROM a\n# syntax=b"}, ""},
		{deployer(access.Engine), imagespec.BuildRequest{Network: "host", Tags: []string{"nginx"}}, ""},
		{deployer(), imagespec.BuildRequest{}, "grant build"},
		{deployer(access.Build), imagespec.BuildRequest{Stack: "blog"}, "may not deploy"},
		{deployer(access.Build), imagespec.BuildRequest{Network: "host"}, "network needs the grant engine"},
		{deployer(access.Build), imagespec.BuildRequest{Network: "blog_default"}, "network needs"},
		{deployer(access.Build), imagespec.BuildRequest{Tags: []string{"nginx"}}, "tags"},
		{deployer(access.Build), imagespec.BuildRequest{Push: map[string]string{"a.example/b": ""}}, "tags"},
		{deployer(access.Build), imagespec.BuildRequest{RemoteContext: "https://a.example"}, "remote"},
		{deployer(access.Build), imagespec.BuildRequest{Dockerfile: "\uFEFF#!/bin/x\n # Syntax = own/frontend\r\nFROM a"}, "syntax"},
		{deployer(access.Build), imagespec.BuildRequest{Dockerfile: "#!/bin/x\n{\"syntax\": \"own/frontend\"}"}, "syntax"},
		{deployer(access.Build), imagespec.BuildRequest{Args: map[string]*string{"BUILDKIT_SYNTAX": new("own")}}, "syntax"},
	} {
		c.request.Names = []string{"shop-web"}
		if c.request.Stack == "" {
			c.request.Stack = "shop"
		}
		err := admit(c.rights, c.request)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: %v, want %q", i, err, c.want)
		}
	}
}

func TestABuildGetsOnlyTheLoginsOfItsStack(t *testing.T) {
	store := statetest.New()
	store.Put(&state.Cluster{FeatureLevel: state.Level})
	auth, _ := registry.EncodeAuthConfig(registry.AuthConfig{Username: "cluster"})
	store.Put(&state.RegistryLogin{Spec: imagespec.LoginSpec{Registry: "docker.io"}, Auth: auth},
		&state.RegistryLogin{Spec: imagespec.LoginSpec{Registry: "ghcr.io", Stacks: []string{"blog"}}, Auth: auth})
	request := imagespec.BuildRequest{
		Stack:       "shop",
		Credentials: map[string]registry.AuthConfig{"index.docker.io": {Username: "client"}, "quay.io": {Username: "client"}},
	}
	got := withLogins(store.View(), request).Credentials
	if len(got) != 2 || got["https://index.docker.io/v1/"].Username != "cluster" || got["quay.io"].Username != "client" {
		t.Errorf("credentials: %v", got)
	}
}
