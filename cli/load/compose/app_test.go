package compose

import (
	"path/filepath"
	"testing"
)

// The stacks that integration deploys: each as people write them.
func TestAppsLoad(t *testing.T) {
	files, err := filepath.Glob("../../../integration/testdata/compose/*.yaml")
	if err != nil || len(files) < 30 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	spec, err := filepath.Glob("../../../integration/testdata/compose/spec/*.yaml")
	if err != nil || len(spec) == 0 {
		t.Fatal(spec, err)
	}
	ports := map[uint32]string{}
	for _, file := range append(files, spec...) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			p, err := Load(t.Context(), Options{Files: []string{file}, Stack: "app"})
			if err != nil {
				t.Fatalf("\n%v", err)
			}
			for _, w := range p.Warnings {
				t.Log(w)
			}
			for _, s := range p.Spec.Services {
				if got := s.TaskTemplate.ContainerSpec.Image; got != "web:1" && len(p.Builds) == 0 {
					t.Errorf("service %s runs %s: the sample image is the only one there is", s.Name, got)
				}
				for _, port := range s.EndpointSpec.Ports {
					if other := ports[port.PublishedPort]; other != "" && other != file {
						t.Errorf("port %d is published by %s too", port.PublishedPort, other)
					}
					ports[port.PublishedPort] = file
				}
			}
		})
	}
}
