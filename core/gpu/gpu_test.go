package gpu

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
)

func TestRequestsAndTheirAssignment(t *testing.T) {
	var advertised []swarm.GenericResource
	for _, name := range []string{"GPU-a", "GPU-b", "GPU-c"} {
		advertised = append(advertised, swarm.GenericResource{NamedResourceSpec: &swarm.NamedGenericResource{Kind: "NVIDIA-GPU", Value: name}})
	}
	type requests = []container.DeviceRequest
	of := func(capability string, count int, ids ...string) container.DeviceRequest {
		return container.DeviceRequest{Count: count, DeviceIDs: ids, Capabilities: [][]string{{capability}}}
	}
	for want, given := range map[string]requests{
		"{[] 2 false} 0[GPU-b] 0[GPU-c]":       {of("gpu", 1), of("compute", 1)},
		"{[1] 1 false} 0[GPU-c] 0[GPU-b]":      {of("gpu", 1), of("gpu", 0, "1")},
		"{[] 0 true} 0[GPU-b GPU-c]":           {of("gpu", -1)},
		"{[1 2] 0 false} 0[GPU-b GPU-c]":       {of("gpu", 0, "1,2")},
		"{[GPU-c-1234] 0 false} 0[GPU-c-1234]": {of("gpu", 0, "GPU-c-1234")},
		"{[] 3 false} 3[]":                     {of("gpu", 3)},
		"{[] 0 false} -1[] 1[]":                {of("utility", -1), of("tpu", 1)},
		"{[1] 0 false} 0[nvidia.com/gpu=1]":    {{Driver: "cdi", DeviceIDs: []string{"nvidia.com/gpu=1"}}},
	} {
		got := fmt.Sprint(Requested(given...))
		for _, d := range Advertised(advertised).Assign(given, advertised[1:]) {
			got += fmt.Sprintf(" %d%v", d.Count, d.DeviceIDs)
		}
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
