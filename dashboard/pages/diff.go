package pages

import (
	"context"
	"fmt"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

// A diff is a fragment that is loaded once, because reading a release's values is audited.

func loadServiceDiff(ctx context.Context, r request) (difference, error) {
	stored, err := r.Client.ServiceRevisions(ctx, r.name())
	if err != nil {
		return difference{}, err
	}
	nameNetworks(ctx, r, mapped(stored.Revisions, func(rev api.Revision) swarm.ServiceSpec { return rev.Spec })...)
	specs, stack := map[uint64]stackspec.Spec{}, ""
	for _, rev := range stored.Revisions {
		specs[rev.Number] = stackspec.Spec{Services: []api.ServiceSpec{{ServiceSpec: rev.Spec, Run: rev.Run, Routes: rev.Routes}}}
		if rev.Current {
			stack = rev.Spec.Labels[stackspec.Label]
		}
	}
	from, to, err := requestedSpecs(r, specs)
	if err != nil {
		return difference{}, err
	}
	if lacksRoutes := from.Services[0].Routes == nil || to.Services[0].Routes == nil; lacksRoutes { // older versions did not record them
		from.Services[0].Routes = to.Services[0].Routes
	}
	return compareSpecs(ctx, r, stack, from, to)
}

func loadStackDiff(ctx context.Context, r request) (difference, error) {
	stored, err := r.Client.StackRevisions(ctx, r.name())
	if err != nil {
		return difference{}, err
	}
	specs := map[uint64]stackspec.Spec{}
	for _, rev := range stored {
		specs[rev.Number] = rev.Spec
	}
	from, to, err := requestedSpecs(r, specs)
	if err != nil {
		return difference{}, err
	}
	return compareSpecs(ctx, r, r.name(), from, to)
}

func requestedSpecs(r request, specs map[uint64]stackspec.Spec) (from, to stackspec.Spec, _ error) {
	return requestedRevisions(r, func(number uint64) (stackspec.Spec, error) {
		spec, ok := specs[number]
		if !ok {
			return spec, errdefs.ErrNotFound.WithMessage(fmt.Sprintf("revision %d of %s is not stored", number, r.name()))
		}
		return spec, nil
	})
}

func compareSpecs(ctx context.Context, r request, stack string, from, to stackspec.Spec) (difference, error) {
	masker, err := stackMasker(ctx, r, stack)
	if err != nil {
		return difference{}, err
	}
	return r.compare(stack, from, to, masker)
}

// stackMasker hides the sensitive values of the release that has deployed a stack, if any.
func stackMasker(ctx context.Context, r request, stack string) (specdiff.Masker, error) {
	if stack == "" {
		return specdiff.Masker{}, nil
	}
	var values appspec.Lookup
	_, err := r.Client.InspectRelease(ctx, stack) // unlike the lookup, this is not audited
	if err == nil {
		values, err = r.Client.ReleaseLookup(ctx, stack)
	}
	// A caller who may not read the release gets only what the managers show that caller anyway.
	if errdefs.IsNotFound(err) || errdefs.IsPermissionDenied(err) {
		err = nil
	}
	return specdiff.NewReleaseMasker(values), err
}

func loadReleaseDiff(ctx context.Context, r request) (difference, error) {
	from, to, err := requestedRevisions(r, func(number uint64) (appspec.Content, error) {
		return r.Client.ReleaseContent(ctx, r.name(), number)
	})
	if err != nil {
		return difference{}, err
	}
	masker := specdiff.NewMasker(from, to)
	if r.composer == nil {
		return difference{Changes: masker.Compare(from, to)}, nil
	}
	d, err := r.compare(r.name(), from.Spec, to.Spec, masker)
	for _, c := range masker.Compare(from, to) {
		switch c.Kind {
		case "chart", "values":
			d.Changes = append(d.Changes, c)
		case "secret", "hook":
			d.Notes = append(d.Notes, sentence(c.Kind+" "+c.Name+" was "+c.Action))
		}
	}
	return d, err
}

// requestedRevisions loads the revisions in the parameters "from" and "to".
func requestedRevisions[T any](r request, load func(uint64) (T, error)) (from, to T, err error) {
	param := func(name string) (none T, _ error) {
		number, err := r.number(name)
		if err != nil {
			return none, err
		}
		return load(number)
	}
	if from, err = param("from"); err == nil {
		to, err = param("to")
	}
	return from, to, err
}

func diffURL(collection, name string, from, to uint64) string {
	return fmt.Sprintf("%s?from=%d&to=%d", objectPath(collection, name, "diff"), from, to)
}
