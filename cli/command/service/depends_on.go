package service

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"shoal/api/stackspec"
)

// conditions are the words of --depends-on, and compose's for the same.
func conditions() map[string]string {
	return map[string]string{"": stackspec.Started, "started": stackspec.Started, "healthy": stackspec.Healthy, "completed": stackspec.Completed}
}

func (s *serviceFlags) addDependsOn() {
	s.pairFlag(&s.dependsOn, "depends-on", "", "Startup dependencies", validateDependency).
		Wants("SERVICE, SERVICE:healthy or SERVICE:completed")
}

func validateDependency(given string) (string, error) {
	_, err := parseDependency(given)
	return given, err
}

func parseDependency(given string) (stackspec.Dependency, error) {
	service, word, _ := strings.Cut(given, ":")
	condition, known := conditions()[word]
	if service == "" || !known {
		return stackspec.Dependency{}, fmt.Errorf("invalid dependency %q", given)
	}
	return stackspec.Dependency{Service: service, Condition: condition}, nil
}

func (s *serviceFlags) dependsOnChanged() bool { return len(s.dependsOn.add)+len(s.dependsOn.rm) > 0 }

// dependencies are those that the flags make of old; nil: they are left as they are.
func (s *serviceFlags) dependencies(old []stackspec.Dependency) (*[]stackspec.Dependency, error) {
	if !s.dependsOnChanged() {
		return nil, nil
	}
	left := slices.Clone(old)
	drop := func(service string) {
		left = slices.DeleteFunc(left, func(d stackspec.Dependency) bool { return strings.EqualFold(d.Service, service) })
	}
	for _, service := range s.dependsOn.rm {
		drop(service)
	}
	for _, given := range s.dependsOn.add {
		d, err := parseDependency(given)
		if err != nil {
			return nil, err
		}
		drop(d.Service)
		left = append(left, d)
	}
	if left == nil {
		left = []stackspec.Dependency{} // null would leave them as they are
	}
	return &left, nil
}

// dependenciesOf reads them out of a service as the daemon sent it.
func dependenciesOf(raw []byte) ([]stackspec.Dependency, error) {
	var service struct {
		Spec struct {
			DependsOn []stackspec.Dependency `json:"DependsOn"`
		} `json:"Spec"`
	}
	if err := json.Unmarshal(raw, &service); err != nil {
		return nil, fmt.Errorf("decode the service: %w", err)
	}
	return service.Spec.DependsOn, nil
}
