package service

import (
	"fmt"
	"slices"
	"strings"

	"shoal/api"
	"shoal/cli/command"
)

// settingFlags are the flags for api.Settings.
type settingFlags struct {
	autoscale  policyValue
	rebalance  string
	dependsOn  pair
	schedule   scheduleValue
	scheduling schedulingFlags
	endpoints  pair

	flags []*command.Flag // all of the above
}

func (s *serviceFlags) addSettings() {
	first := len(s.List)
	s.Add(&s.settings.autoscale, "policy", "autoscale", `Autoscaling policy, such as "cpu=70%,min=2,max=10"; "none" removes it`)
	s.AddRebalance(&s.settings.rebalance, "cluster setting")
	s.pairFlag(&s.settings.dependsOn, "depends-on", "", "Startup dependencies", validateDependency).
		Wants("SERVICE, SERVICE:healthy or SERVICE:completed")
	s.pairFlag(&s.settings.endpoints, "endpoint", "", `Named endpoints, such as "web,port=80:8080"`, validateEndpoint).
		Wants("NAME, then port=[NAME:]PORT[:TARGET][/udp],namespace=,headless,publish-not-ready")
	s.Add(&s.settings.schedule, "schedule", "schedule", `Schedule and options of a job, such as "0 2 * * *; tz=Europe/Berlin; retries=3"; "none" removes them`)
	s.addScheduling()
	s.settings.flags = s.List[first:]
	s.addIdentity()
}

// applySettings returns the settings that the flags change. The others are nil.
func (s *serviceFlags) applySettings(old api.Settings, name string) (changed api.Settings, err error) {
	changed.Autoscale = s.settings.autoscale.policy
	changed.Rebalance = command.RebalanceSetting(s.Flags, s.settings.rebalance)
	changed.Job = s.settings.schedule.policy
	if changed.Scheduling, err = s.settings.scheduling.apply(old.Scheduling, name); err != nil {
		return changed, err
	}
	if changed.Endpoints, err = s.settings.changedEndpoints(old.Endpoints); err != nil {
		return changed, err
	}
	changed.DependsOn, err = s.settings.dependencies(old.DependsOn)
	return changed, err
}

// conditions are the words of --depends-on, and compose's for the same.
func conditions() map[string]string {
	return map[string]string{"": api.Started, "started": api.Started, "healthy": api.Healthy, "completed": api.Completed}
}

func validateDependency(given string) (string, error) {
	_, err := parseDependency(given)
	return given, err
}

func parseDependency(given string) (api.Dependency, error) {
	service, word, _ := strings.Cut(given, ":")
	condition, known := conditions()[word]
	if service == "" || !known {
		return api.Dependency{}, fmt.Errorf("invalid dependency %q", given)
	}
	return api.Dependency{Service: service, Condition: condition}, nil
}

// dependencies are those that the flags make of old; nil: they are left as they are.
func (s *settingFlags) dependencies(old []api.Dependency) ([]api.Dependency, error) {
	if len(s.dependsOn.add)+len(s.dependsOn.rm) == 0 {
		return nil, nil
	}
	left := slices.Clone(old)
	drop := func(service string) {
		left = slices.DeleteFunc(left, func(d api.Dependency) bool { return strings.EqualFold(d.Service, service) })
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
		left = []api.Dependency{} // null would leave them as they are
	}
	return left, nil
}
