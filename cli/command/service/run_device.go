package service

import (
	"slices"

	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/cli/load/option"
)

// deviceKey is what --device-rm names a device by.
func deviceKey(d option.DeviceRef) string {
	if d.CDI != "" {
		return d.CDI
	}
	return d.PathInContainer
}

// mergeDevices keeps those of the host apart from those of CDI, which are one
// request behind those for GPUs.
func mergeDevices(r *runspec.Spec, add []option.DeviceRef, rm []string) {
	var have []option.DeviceRef
	for _, d := range r.Devices {
		have = append(have, option.DeviceRef{DeviceMapping: d})
	}
	for _, request := range cdiRequests(r.DeviceRequests) {
		for _, name := range request.DeviceIDs {
			have = append(have, option.DeviceRef{CDI: name})
		}
	}
	requests := slices.DeleteFunc(slices.Clone(r.DeviceRequests), isCDI)
	var names []string
	r.Devices = nil
	for _, d := range merged(have, add, rm, deviceKey) {
		if d.CDI != "" {
			names = append(names, d.CDI)
			continue
		}
		r.Devices = append(r.Devices, d.DeviceMapping)
	}
	if len(names) > 0 {
		requests = append(requests, container.DeviceRequest{Driver: "cdi", DeviceIDs: names})
	}
	r.DeviceRequests = requests
}

func isCDI(d container.DeviceRequest) bool { return d.Driver == "cdi" }

func cdiRequests(all []container.DeviceRequest) (cdi []container.DeviceRequest) {
	for _, d := range all {
		if isCDI(d) {
			cdi = append(cdi, d)
		}
	}
	return cdi
}
