package state

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/internal/jsonfield"
)

// Difference is what separates two specs of a service, as far as it matters to
// a task. Names, labels of the service, credentials, scale and update settings
// do not.
type Difference int

// The differences, in order.
const (
	DiffersNot Difference = iota
	DiffersInPlacement
	Differs
)

// CompareSpecs says whether tasks made to spec a serve for spec b. Empty and
// absent values are the same, so that posting a spec again changes nothing.
func CompareSpecs(a, b *swarm.ServiceSpec) Difference {
	strip := func(s *swarm.ServiceSpec) any {
		task := s.TaskTemplate
		task.Placement = nil
		return struct {
			Task     swarm.TaskSpec
			Endpoint *swarm.EndpointSpec             `json:",omitempty"`
			Networks []swarm.NetworkAttachmentConfig `json:",omitempty"`
		}{task, s.EndpointSpec, s.Networks} //nolint:staticcheck // old clients still set it
	}
	switch {
	case !SameJSON(strip(a), strip(b)):
		return Differs
	case !SameJSON(a.TaskTemplate.Placement, b.TaskTemplate.Placement):
		return DiffersInPlacement
	}
	return DiffersNot
}

// DifferenceOf says whether tasks of a revision serve for the service as it is now. Scaling
// makes revisions, too, so their numbers do not tell.
func (v *View) DifferenceOf(s *Service, revision uint64) Difference {
	if revision == s.Revision {
		return DiffersNot
	}
	return v.Revision(s.ID, revision).DifferenceTo(&s.Spec, v.RunOf(s))
}

// DifferenceTo says whether tasks of r, which may be nil, serve for a spec.
func (r *Revision) DifferenceTo(spec *swarm.ServiceSpec, run *runspec.Spec) Difference {
	if r == nil || !SameJSON(r.Run, run) {
		return Differs
	}
	return CompareSpecs(&r.Spec, spec)
}

// SameVersion reports whether r, which may be nil, runs the same containers as a spec, even if a
// rollback has given only one of them the copies of their shipped files.
func (r *Revision) SameVersion(spec *swarm.ServiceSpec, run *runspec.Spec) bool {
	if r == nil {
		return false
	}
	original := Revision{Spec: stackspec.WithOriginalSources(r.Spec), Run: r.Run}
	return original.DifferenceTo(new(stackspec.WithOriginalSources(*spec)), run) != Differs
}

// RunsOnce reports whether a task that has ended well has done all that it was
// asked: its service wants none to be started again but those that failed.
func RunsOnce(s *swarm.ServiceSpec) bool { return converge.RunsOnce(s) }

// SameJSON reports whether two values are the same in JSON, where what is empty
// counts as absent.
func SameJSON(a, b any) bool { return jsonfield.Equal(a, b) }

// SameImage reports whether two services run the same image, which their builds may have given different names.
func (v *View) SameImage(a, b *Service) bool { return v.imageOf(a) == v.imageOf(b) }

func (v *View) imageOf(s *Service) string {
	if run := v.RunOf(s); run != nil && run.ImageID != "" {
		return run.ImageID
	}
	if c := s.Spec.TaskTemplate.ContainerSpec; c != nil {
		return c.Image
	}
	return ""
}
