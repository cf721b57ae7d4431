package compose

import (
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/blkiodev"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
)

// convertBlkio adds the block I/O limits to r.
func convertBlkio(b *types.BlkioConfig, r *runspec.Spec) {
	if b == nil {
		return
	}
	r.BlkioWeight = b.Weight
	for _, d := range b.WeightDevice {
		r.BlkioWeightDevice = append(r.BlkioWeightDevice, blkiodev.WeightDevice{Path: d.Path, Weight: d.Weight})
	}
	r.BlkioDeviceReadBps, r.BlkioDeviceWriteBps = throttles(b.DeviceReadBps), throttles(b.DeviceWriteBps)
	r.BlkioDeviceReadIOps, r.BlkioDeviceWriteIOps = throttles(b.DeviceReadIOps), throttles(b.DeviceWriteIOps)
}

func throttles(given []types.ThrottleDevice) (out []blkiodev.ThrottleDevice) {
	for _, d := range given {
		out = append(out, blkiodev.ThrottleDevice{Path: d.Path, Rate: uint64(max(d.Rate, 0))}) //nolint:gosec // not negative
	}
	return out
}

// deviceRequests are for devices that a driver of the engine gives; without a count
// and without ids, all are meant, as in Compose.
func deviceRequests(given []types.DeviceRequest, capability string) (out []container.DeviceRequest) {
	for _, d := range given {
		r := container.DeviceRequest{Driver: d.Driver, Count: int(d.Count), DeviceIDs: d.IDs, Options: d.Options}
		if r.Count == 0 && len(r.DeviceIDs) == 0 {
			r.Count = -1
		}
		capabilities := d.Capabilities
		if capability != "" && !slices.Contains(capabilities, capability) {
			capabilities = append([]string{capability}, capabilities...)
		}
		if len(capabilities) > 0 {
			r.Capabilities = [][]string{capabilities}
		}
		out = append(out, r)
	}
	return out
}

// dnsConfig returns the resolver settings of a service, or nil.
func dnsConfig(s types.ServiceConfig) *swarm.DNSConfig {
	if s.DNS == nil && s.DNSSearch == nil && s.DNSOpts == nil {
		return nil
	}
	return &swarm.DNSConfig{Nameservers: s.DNS, Search: s.DNSSearch, Options: s.DNSOpts}
}

// convertUlimits returns the limits sorted by name.
func convertUlimits(given map[string]*types.UlimitsConfig) []*container.Ulimit {
	out := make([]*container.Ulimit, 0, len(given))
	for _, name := range slices.Sorted(maps.Keys(given)) {
		u := given[name]
		soft, hard := u.Soft, u.Hard
		if u.Single != 0 {
			soft, hard = u.Single, u.Single
		}
		out = append(out, &container.Ulimit{Name: name, Soft: int64(soft), Hard: int64(hard)})
	}
	return out
}

// logDriver returns the log driver of a service, or nil.
func logDriver(l *types.LoggingConfig) *swarm.Driver {
	if l == nil {
		return nil
	}
	return &swarm.Driver{Name: l.Driver, Options: l.Options}
}

// escapeCommands keeps compose-go from cutting commands at a shell operator.
func escapeCommands(model map[string]any) map[string]any {
	for _, service := range workloads(model) {
		postStart, _ := service["post_start"].([]any)
		preStop, _ := service["pre_stop"].([]any)
		preStart, _ := service["pre_start"].([]any)
		for _, v := range slices.Concat([]any{service}, preStart, postStart, preStop) {
			holder, _ := v.(map[string]any)
			for _, key := range []string{"command", "entrypoint"} {
				if text, ok := holder[key].(string); ok {
					holder[key] = escapeCommand(text)
				}
			}
		}
	}
	return model
}

// inheritPreStart completes each pre_start hook with the keys of its service, except for volumes.
func inheritPreStart(model map[string]any) error {
	services, _ := model["services"].(map[string]any)
	for _, v := range services {
		service, _ := v.(map[string]any)
		if service["pre_start"] == nil {
			continue
		}
		copied, _ := cloneModel(service).(map[string]any) // normalization changes other keys too
		if _, err := loader.Normalize(map[string]any{"services": map[string]any{"service": copied}}, nil); err != nil {
			return err
		}
		service["pre_start"] = copied["pre_start"]
	}
	return nil
}

// inheritVolumes returns the mounts of a hook, and those of its service at other targets.
func inheritVolumes(service, hook []types.ServiceVolumeConfig) []types.ServiceVolumeConfig {
	return append(slices.DeleteFunc(slices.Clone(service), func(v types.ServiceVolumeConfig) bool {
		return slices.ContainsFunc(hook, func(o types.ServiceVolumeConfig) bool { return o.Target == v.Target })
	}), hook...)
}

// cloneModel returns a deep copy of a model.
func cloneModel(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for k, e := range v {
			out[k] = cloneModel(e)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, e := range v {
			out[i] = cloneModel(e)
		}
		return out
	}
	return v
}
