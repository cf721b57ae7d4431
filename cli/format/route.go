package format

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"shoal/api/ingress"
)

// RouteRow is a row of `route ls`.
type RouteRow struct {
	URL, Host, Match, Service, Target, Ready, Certificate, Expires, Rate string
}

// Routes is the table of `route ls`.
func Routes() Table {
	return Table{
		Default: "{{.URL}}\t{{.Match}}\t{{.Target}}\t{{.Ready}}\t{{.Certificate}}\t{{.Expires}}\t{{.Rate}}",
		Quiet:   "{{.URL}}",
		Headers: map[string]string{
			"URL": "URL", "Host": "HOST", "Match": "MATCH", "Service": "SERVICE", "Target": "TARGET", "Ready": "READY",
			"Certificate": "CERTIFICATE", "Expires": "EXPIRES", "Rate": "SERVICE REQUESTS/S",
		},
	}
}

// RouteRows returns the rows of `route ls`.
func RouteRows(routes []ingress.RouteStatus) []RouteRow {
	rows := make([]RouteRow, len(routes))
	for i, r := range routes {
		conditions := r.Conditions()
		conditions.Weight = r.Weight
		rows[i] = RouteRow{
			URL: r.URL, Host: r.Host, Match: conditions.String(), Service: r.Service, Target: r.Target(), Ready: strconv.Itoa(r.Ready),
			Certificate: r.Certificate, Rate: fmt.Sprintf("%.1f", r.Rate),
		}
		if len(r.Allow) > 0 {
			rows[i].Match = strings.TrimSpace(rows[i].Match + " (" + describeClients(r.Route) + ")")
		}
		if r.Maintenance {
			rows[i].Target += " (maintenance)"
		}
		if !r.NotAfter.IsZero() {
			rows[i].Expires = r.NotAfter.Format(time.DateOnly)
		}
	}
	return rows
}

// describeClients leaves a long allow list to "shoal status".
func describeClients(r ingress.Route) string {
	switch {
	case r.HasDefaultPrivateAccess():
		return "private clients"
	case len(r.Allow) == 1:
		return "clients in " + r.Allow[0].String()
	}
	return fmt.Sprintf("clients in %d subnets", len(r.Allow))
}

// SharedOptionsRow is a row of `route options ls`.
type SharedOptionsRow struct{ Name, Options string }

// SharedOptions is the table of `route options ls`.
func SharedOptions() Table {
	return Table{Default: "{{.Name}}\t{{.Options}}", Quiet: "{{.Name}}", Headers: map[string]string{"Name": "NAME", "Options": "OPTIONS"}}
}
