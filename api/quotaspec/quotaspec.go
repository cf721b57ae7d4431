// Package quotaspec declares quotas, which limit what stacks may request together, and the
// default resources that they give to containers.
package quotaspec

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"shoal/api/access"
	"shoal/internal/text/lazyregexp"
)

// Path is the route of quotas.
const Path = "/shoal/v1/quotas"

// The lowest defaults that Docker Engine accepts.
const (
	minMemoryLimit       = 6 * units.MiB
	minMemoryReservation = 4 * units.MiB
	minCPUReservation    = 1e6
)

// Spec is a quota. All quotas that cover a stack apply to it.
type Spec struct {
	Name string
	// Stacks are name patterns with * and ?. Without any, the quota covers the whole cluster.
	Stacks []string `json:",omitempty"`
	// Limits that are zero do not apply.
	Limits   Amounts  `json:",omitzero"`
	Defaults Defaults `json:",omitzero"`
}

// Status is a quota with its usage.
type Status struct {
	Spec
	Used Amounts
	// OfManifest means that it is a ResourceQuota in the files of its stack, which only a deploy changes.
	OfManifest bool `json:",omitempty"`
	// Warnings name the limits that are exceeded, and what cannot be counted.
	Warnings []string `json:",omitempty"`
}

// Amounts are what quotas count.
type Amounts struct {
	NanoCPUs     int64 `json:",omitempty"` // reservations
	MemoryBytes  int64 `json:",omitempty"` // limits
	Tasks        int64 `json:",omitempty"`
	StorageBytes int64 `json:",omitempty"` // sizes of claims, including the trash
}

// Defaults apply where a spec has no value.
type Defaults struct {
	LimitMemory     int64 `json:",omitempty"` // in bytes, for each container
	ReserveMemory   int64 `json:",omitempty"` // in bytes, for a task
	ReserveNanoCPUs int64 `json:",omitempty"` // for a task
}

// Resource names a field of Amounts, as the flags of "shoal quota set" do.
type Resource string

// The resources.
const (
	CPU     Resource = "cpu"
	Memory  Resource = "memory"
	Tasks   Resource = "tasks"
	Storage Resource = "storage"
)

// Resources returns all resources.
func Resources() []Resource { return []Resource{CPU, Memory, Tasks, Storage} }

// Field returns the amount of a resource, for changing it.
func (a *Amounts) Field(r Resource) *int64 {
	switch r {
	case CPU:
		return &a.NanoCPUs
	case Memory:
		return &a.MemoryBytes
	case Tasks:
		return &a.Tasks
	default:
		return &a.StorageBytes
	}
}

// Get returns the amount of a resource.
func (r Resource) Get(a Amounts) int64 { return *a.Field(r) }

// Format returns an amount as flags accept it, such as 1.5 or 20G.
func (r Resource) Format(n int64) string {
	switch {
	case r == CPU:
		return strconv.FormatFloat(float64(n)/1e9, 'f', -1, 64)
	case r == Tasks, n == 0:
		return strconv.FormatInt(n, 10)
	}
	return strings.TrimSuffix(units.BytesSize(float64(n)), "iB")
}

// String lists the defaults that are set.
func (d Defaults) String() string {
	var parts []string
	add := func(name string, r Resource, n int64) {
		if n != 0 {
			parts = append(parts, name+" "+r.Format(n))
		}
	}
	add("limit-memory", Memory, d.LimitMemory)
	add("reserve-memory", Memory, d.ReserveMemory)
	add("reserve-cpu", CPU, d.ReserveNanoCPUs)
	return strings.Join(parts, ", ")
}

// Smaller returns the smaller of each default that both have, and otherwise the one that is set.
func (d Defaults) Smaller(other Defaults) Defaults {
	smaller := func(a, b int64) int64 { return cmp.Or(min(a, b), a, b) }
	return Defaults{
		LimitMemory:     smaller(d.LimitMemory, other.LimitMemory),
		ReserveMemory:   smaller(d.ReserveMemory, other.ReserveMemory),
		ReserveNanoCPUs: smaller(d.ReserveNanoCPUs, other.ReserveNanoCPUs),
	}
}

// Covers reports whether the quota applies to a stack. Objects outside stacks have the empty name.
func (s Spec) Covers(stack string) bool { return access.Rights{Stacks: s.Stacks}.Covers(stack) }

// Validate reports the first negative amount.
func (a Amounts) Validate() error {
	for _, r := range Resources() {
		if r.Get(a) < 0 {
			return fmt.Errorf("invalid %s: it is negative; use 0 for no limit", r)
		}
	}
	return nil
}

var quotaName = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,63}$`)

// Validate reports the first invalid field.
func (s Spec) Validate() error {
	if !quotaName.MatchString(s.Name) {
		return fmt.Errorf("invalid name %.80q: use 1 to 64 letters, digits, '_', '.' or '-', starting with a letter or digit", s.Name)
	}
	if s.Limits == (Amounts{}) && s.Defaults == (Defaults{}) {
		return errors.New("the quota has neither a limit nor a default: set one, or remove the quota")
	}
	scope := access.Rights{Role: access.Viewer, Stacks: s.Stacks}
	return cmp.Or(scope.Validate(), s.Limits.Validate(), s.validateDefaults())
}

func (s Spec) validateDefaults() error {
	type bounded struct {
		name            string
		resource        Resource
		value, min, max int64
	}
	d := s.Defaults
	defaults := []bounded{
		{"default-limit-memory", Memory, d.LimitMemory, minMemoryLimit, s.Limits.MemoryBytes},
		{"default-reserve-memory", Memory, d.ReserveMemory, minMemoryReservation, cmp.Or(d.LimitMemory, s.Limits.MemoryBytes)},
		{"default-reserve-cpu", CPU, d.ReserveNanoCPUs, minCPUReservation, s.Limits.NanoCPUs},
	}
	for _, b := range slices.DeleteFunc(defaults, func(b bounded) bool { return b.value == 0 }) {
		if b.value < b.min {
			return fmt.Errorf("invalid %s: use at least %s, or 0 for no default", b.name, b.resource.Format(b.min))
		}
		if b.max > 0 && b.value > b.max {
			return fmt.Errorf("invalid %s %s: it exceeds the limit of %s; lower it", b.name, b.resource.Format(b.value), b.resource.Format(b.max))
		}
	}
	return nil
}
