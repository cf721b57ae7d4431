package rbac

import (
	"strings"
	"testing"

	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/core/imagebuild"
	"shoal/raftstore/state"
)

func built(name string) string {
	return `{"TaskTemplate":{"ContainerSpec":{"Image":"` + name + `"}},"Run":{"ImageID":"sha256:0123456789abcdef0123"}}`
}

func TestBuiltImageKeepsItsNameOnlyInScope(t *testing.T) {
	for stack, allowed := range map[string]bool{"shop": true, "bank": false} {
		earlier := spec(t, built("app:latest"))
		earlier.Annotations = annotations(stack+"_app", stack)
		v := with(t, fixture(t), putService(earlier, 1)...)
		if err := Admit(v, deployer(), putService(spec(t, built("app:latest")), 1)); (err == nil) != allowed {
			t.Errorf("an image that an admin built for %s: %v", stack, err)
		}
	}
}

// withBankImages has a revision from an admin's build on a manager, one from a builder, and an upload that no revision has yet.
func withBankImages(t *testing.T) *state.View {
	v := with(t, fixture(t), state.Put(&state.Cluster{FeatureLevel: state.Level}))
	for digit, name := range map[string]string{"a": "acme/base:1", "b": "bank-web:shoal-" + strings.Repeat("b", 16)} {
		s := spec(t, builtAs(name, digit))
		s.Annotations = annotations("bank_"+digit, "bank")
		v = with(t, v, putService(s, 1)...)
	}
	return with(t, v, state.Put(&state.BuiltImage{ID: imageID("c"), Stacks: []string{"bank"}, Names: []string{"postgres:shoal-" + strings.Repeat("c", 16)}}))
}

func imageID(digit string) string { return "sha256:" + strings.Repeat(digit, 64) }

func builtAs(name, digit string) string {
	return `{"TaskTemplate":{"ContainerSpec":{"Image":"` + name + `"}},"Run":{"ImageID":"` + imageID(digit) + `"}}`
}

func TestABuiltImageBelongsToItsStack(t *testing.T) {
	v := withBankImages(t)
	named := func(image string) string { return `{"TaskTemplate":{"ContainerSpec":{"Image":"` + image + `"}}}` }
	sameUpload := builtAs("shop-web:shoal-"+strings.Repeat("c", 16), "c")
	for text, isAllowed := range map[string]bool{
		named("acme/base:1"):                                    false,
		named("docker.io/acme/base:1"):                          false,
		named("bank-web"):                                       false,
		named("bank-web:shoal-" + strings.Repeat("b", 16)):      false,
		named("bank-web@" + imageID("b")):                       false,
		named(imageID("a")):                                     false,
		named("aaaaaaaaaaaa"):                                   false,
		named("shoal.invalid/built:" + strings.Repeat("a", 64)): false,
		sameUpload: false,
		run(`"Sidecars":[{"Name":"copy","Spec":{"Image":"bank-web"}}]`): false,
		named("acme/base:2"):                                    true,
		named("acme/base:1@" + imageID("d")):                    true,
		named("postgres"):                                       true,
		builtAs("shop-web:shoal-"+strings.Repeat("d", 16), "d"): true,
	} {
		err := Admit(v, deployer(), putService(spec(t, text), 1))
		if (err == nil) != isAllowed || err != nil && !strings.Contains(err.Error(), "requires the grant image:") {
			t.Errorf("%s: allowed should be %t: %v", text, isAllowed, err)
		}
	}
	for name, rights := range map[string]access.Rights{
		"a grant":     {Role: access.Deployer, Stacks: []string{"shop"}, Grants: []access.Grant{"image:acme/*"}},
		"both stacks": {Role: access.Deployer, Stacks: []string{"shop", "bank"}},
	} {
		if err := rights.Validate(); err != nil {
			t.Error(err)
		}
		if err := Admit(v, &rights, putService(spec(t, named("acme/base:1")), 1)); err != nil {
			t.Errorf("with %s: %v", name, err)
		}
	}
	v = with(t, v, state.Put(&state.BuiltImage{ID: imageID("c"), Stacks: []string{"bank", "shop"}}))
	if err := Admit(v, deployer(), putService(spec(t, sameUpload), 1)); err != nil {
		t.Errorf("an image that both stacks have uploaded: %v", err)
	}
}

func TestABuildReadsNoImageOfAnotherStack(t *testing.T) {
	v := withBankImages(t)
	for dockerfile, isAllowed := range map[string]bool{
		"FROM bank-web":                                      false,
		"ARG B=acme/base\nFROM ${B}:1":                       false,
		"FROM " + imageID("a"):                               false,
		"FROM scratch\nCOPY --from=bank-web / /":             false,
		"FROM os\nRUN --mount=from=acme/base:1,target=/x ls": false,
		"ARG B=bank-web.x\nFROM ${B%.*}":                     false,
		"FROM postgres":                                      true,
		"FROM os AS bank-web\nFROM bank-web":                 true,
		"FROM os AS on-amd64\nFROM on-$TARGETARCH":           true,
	} {
		refs, hasUnknown := imagebuild.Sources(imagespec.BuildRequest{Dockerfile: dockerfile}, "amd64")
		if err := CheckBases(v, *deployer(), refs, hasUnknown); (err == nil) != isAllowed {
			t.Errorf("%q: allowed should be %t: %v", dockerfile, isAllowed, err)
		}
		if err := CheckBases(v, access.Rights{Role: access.Deployer, Stacks: []string{"bank"}}, refs, hasUnknown); err != nil {
			t.Errorf("%q for the owner: %v", dockerfile, err)
		}
	}
}
