package compose

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// unrun are honoured keys that no file of integration/testdata/compose has, by
// the reason for that.
func unrun() map[string][]string {
	return map[string][]string{
		"the lab's engines have API 1.41": {"services.*.annotations", "services.*.volumes.[].bind.recursive", "services.*.volumes.[].volume.subpath", "services.*.healthcheck.start_interval", "services.*.volumes.[].bind.create_host_path"},
		"its hosts have no GPU": {
			"services.*.gpus", "services.*.gpus.[].capabilities", "services.*.gpus.[].count", "services.*.gpus.[].device_ids", "services.*.gpus.[].driver",
			"services.*.gpus.[].options", "services.*.deploy.resources.reservations.devices.[].capabilities", "services.*.deploy.resources.reservations.devices.[].count",
			"services.*.deploy.resources.reservations.devices.[].device_ids", "services.*.deploy.resources.reservations.devices.[].driver",
			"services.*.deploy.resources.reservations.devices.[].options",
		},
		"its kernel has no weights for disks, and no real-time groups": {
			"services.*.blkio_config.weight", "services.*.blkio_config.weight_device", "services.*.blkio_config.weight_device.[].path",
			"services.*.blkio_config.weight_device.[].weight", "services.*.cpu_rt_period", "services.*.cpu_rt_runtime",
		},
		"TestAddresses deploys them": {
			"services.*.networks.*.ipv4_address", "services.*.networks.*.ipv6_address", "networks.*.ipam.config.[].aux_addresses",
		},
		"TestComposeTask deploys them": {"services.*.pre_start", "services.*.pre_start.[].per_replica"},
		"TestTasks deploys them": {
			"jobs", "jobs.*.triggers.manual", "jobs.*.triggers.schedule.[].cron", "jobs.*.triggers.schedule.[].timezone",
			"jobs.*.triggers.schedule.[].concurrency", "jobs.*.triggers.schedule.[].missed_fires",
		},
		"its disks have no quotas":                    {"services.*.storage_opt"},
		"their builder makes another image each time": {"services.*.build.cache_from"},
		"integration/install tests them":              {"services.*.build.secrets", "services.*.build.secrets.[].source", "services.*.build.secrets.[].target"},
		"no registry is there":                        {"services.*.build.pull"},
	}
}

// What is honoured is tried on real engines: TestStacks of package
// integration/stack deploys all of these files.
func TestHonouredKeysRunOnEngines(t *testing.T) {
	const dir = "../../../integration/testdata/compose/"
	var roots []*yaml.Node
	for _, pattern := range []string{"*.yaml", "spec/*.yaml", "spec/parts/*.yaml"} {
		files, err := filepath.Glob(dir + pattern)
		if err != nil || len(files) == 0 {
			t.Fatal(pattern, files, err)
		}
		for _, file := range files {
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var root yaml.Node
			if err := yaml.Unmarshal(raw, &root); err != nil {
				t.Fatal(err)
			}
			roots = append(roots, root.Content[0])
		}
	}
	excused := map[string]string{}
	for why, keys := range unrun() {
		for _, key := range keys {
			excused[key] = why
		}
	}
	keys := supportedKeys()
	depth := func(key string) int { return strings.Count(key, ".") }
	slices.SortStableFunc(keys, func(a, b string) int { return depth(b) - depth(a) }) // take removes what is below, too
	for _, key := range keys {
		has := slices.ContainsFunc(roots, func(root *yaml.Node) bool { return take(root, strings.Split(key, ".")) })
		if why := excused[key]; has == (why != "") {
			t.Errorf("%s: in a file: %v; reason for not: %q", key, has, why)
		}
	}
}
