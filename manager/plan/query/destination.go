package query

import (
	"net/url"

	"shoal/api/notify"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// FindDestination returns the destination for notifications with this name.
func FindDestination(v *state.View, name string) (*state.Destination, error) {
	if d := v.Destination(name); d != nil {
		return d, nil
	}
	return nil, apierr.NotFound("destination", name)
}

// Destinations returns all destinations without their secrets.
func Destinations(v *state.View) []notify.Destination {
	list := []notify.Destination{}
	for d := range v.Destinations() {
		out := notify.Destination{
			Name: d.Spec.Name, Type: d.Spec.Type, To: d.Spec.To, Delay: d.Spec.Delay,
			CreatedAt: d.CreatedAt, SentAt: d.Delivery.SentAt, Error: d.Delivery.Error,
		}
		if u, err := url.Parse(d.Spec.URL); err == nil {
			out.Server = u.Scheme + "://" + u.Host
		}
		for _, p := range d.Delivery.Problems {
			if p.Problem.Status == notify.Firing {
				out.Problems = append(out.Problems, p.Problem)
			}
		}
		list = append(list, out)
	}
	return list
}
