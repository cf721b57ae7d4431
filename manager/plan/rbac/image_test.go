package rbac

import "testing"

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
