package query

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/rollout"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// RoutesUsing yields the services whose routes use a secret or config. They follow its newest version.
func RoutesUsing(v *state.View, id string) iter.Seq[*state.Service] {
	return func(yield func(*state.Service) bool) {
		uses := usesValue(v, id)
		if uses == nil {
			return
		}
		for s := range v.ServicesRouted() {
			if slices.ContainsFunc(s.ActiveRoutes, uses) && !yield(s) {
				return
			}
		}
	}
}

// usesValue returns a test for the routes that use a secret or config, or nil if there is none with this ID.
func usesValue(v *state.View, id string) func(ingress.Route) bool {
	if secret := v.Secret(id); secret != nil {
		return func(r ingress.Route) bool {
			return slices.ContainsFunc(r.Secrets(), func(name string) bool { return v.SecretByName(name) == secret })
		}
	}
	if config := v.Config(id); config != nil {
		return func(r ingress.Route) bool {
			return slices.ContainsFunc(r.Configs(), func(name string) bool { return v.ConfigByName(name) == config })
		}
	}
	return nil
}

// ClusterUser returns what, besides services, uses a secret or config. kind is "" if nothing does.
func ClusterUser(v *state.View, id string) (kind, name string) {
	if name := RepositoryUsing(v, id); name != "" {
		return "backup repository", name
	}
	for _, class := range v.Whole().VolumeClasses() {
		if secret := v.SecretByName(class.Secret); secret != nil && secret.ID == id {
			return "volume class", class.Name
		}
	}
	for d := range v.Whole().Disks() {
		if secret := v.SecretByName(d.Parameters.Secret); secret != nil && secret.ID == id {
			return "volume", d.Name
		}
	}
	settings := v.RouteSettings()
	if secret := v.SecretByName(settings.DNS.Secret); secret != nil && secret.ID == id {
		return "DNS provider", string(settings.DNS.Provider)
	}
	uses := usesValue(v, id)
	for _, shared := range settings.Shared {
		if uses != nil && uses(shared.Options) {
			return "route options", shared.Name
		}
	}
	return "", ""
}

// OwnCertificate returns the certificate of a route with a TLSSecret, if it is valid for its host.
func OwnCertificate(v *state.View, r ingress.Route) (*x509.Certificate, error) {
	pair, err := ingress.ParseCertificate(Deref(v.SecretByName(r.TLSSecret)).Spec.Data, Deref(v.SecretByName(r.KeySecret)).Spec.Data)
	if err != nil {
		return nil, fmt.Errorf("secret %s: %w: store the certificate chain and its unencrypted key in PEM", r.TLSSecret, err)
	}
	if r.Host != ingress.AnyHost && pair.Leaf.VerifyHostname(r.Host) != nil {
		return nil, fmt.Errorf("the certificate in secret %s is not for %s: use one that has this name", r.TLSSecret, r.Host)
	}
	return pair.Leaf, nil
}

// PendingCertificate says why a route has no current certificate of the ACME authority, or is "".
func PendingCertificate(v *state.View, r ingress.Route) string {
	c := Deref(v.Certificate(r.Host))
	switch {
	case !r.Managed() || r.TLS != ingress.TLSAuto:
		return ""
	case v.RouteSettings().ACMEEmail == "":
		return fmt.Sprintf(`no certificate is ordered for %s until an admin runs "shoal route settings --acme-email ADDRESS"`, r.Host)
	case r.NeedsDNSChallenge() && v.RouteSettings().DNS.Provider == "":
		return fmt.Sprintf(`no certificate is ordered for %s until an admin sets a DNS provider: see "shoal route settings --help"`, r.Host)
	case c.Error != "":
		return fmt.Sprintf("ordering a certificate for %s has failed: %s; the next attempt is due at %s", r.Host, c.Error, c.RetryAt.Format(time.RFC3339))
	case c.Directory == "":
		return fmt.Sprintf(`the certificate for %s is pending: "shoal route ls" shows when it is issued`, r.Host)
	}
	return ""
}

// Routes returns the routes that v shows, with what the reports of the proxies say about them.
func Routes(v *state.View, reports []ingress.Report, now time.Time) []ingress.RouteStatus {
	list := []ingress.RouteStatus{}
	broken := brokenPaths(v)
	for s := range v.ServicesRouted() {
		byRole := map[rollout.Role]int{}
		wakes := s.WakesOnConnection()
		brokenPath := "" // to a ready task
		for t := range v.TasksOfService(s.ID) {
			wakes = wakes && !t.MissedPortCheck()
			if takesRequests(v, t) {
				byRole[s.RoleOf(t)]++
				brokenPath = cmp.Or(brokenPath, broken[t.NodeID])
			}
		}
		for _, r := range s.ActiveRoutes {
			ready := byRole[rollout.Active]
			if r.Preview {
				ready = cmp.Or(byRole[rollout.Candidate], ready)
			} else if Deref(s.Rollout).Weight > 0 {
				ready += byRole[rollout.Candidate]
			}
			status := ingress.RouteStatus{Route: r, URL: routeURL(v.RouteSettings(), r), ServiceID: s.ID, Service: s.Spec.Name, Ready: ready}
			if ready == 0 && r.Port != 0 && !wakes {
				status.Problems = append(status.Problems, fmt.Sprintf(`no task is ready: see "shoal why %s"`, s.Spec.Name))
			}
			addAccess(v.Whole(), s, &status)
			addTraffic(&status, reports, brokenPath)
			addCertificate(v.Whole(), &status, now)
			list = append(list, status)
		}
	}
	slices.SortStableFunc(list, func(a, b ingress.RouteStatus) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Path, b.Path))
	})
	return list
}

func routeURL(settings ingress.Settings, r ingress.Route) string {
	if r.TLS == ingress.TLSOff {
		return strings.TrimSuffix(fmt.Sprint("http://", r.Host, ":", settings.HTTPPort), ":80") + r.Path
	}
	return strings.TrimSuffix(fmt.Sprint("https://", r.Host, ":", settings.PublicPort()), ":443") + r.Path
}

// brokenPaths returns the summary of each network.broken problem, by node ID.
func brokenPaths(v *state.View) map[string]string {
	summaries := map[string]string{}
	for p := range v.Problems() {
		if p.Problem.Kind == notify.PathBroken {
			summaries[p.Problem.Object.ID] = p.Problem.Summary
		}
	}
	return summaries
}

// addAccess adds what keeps clients from a route whose tasks are ready.
func addAccess(v *state.View, s *state.Service, r *ingress.RouteStatus) {
	r.Maintenance = v.InMaintenance(r.Host)
	if err := CheckAuthService(v, nil, r.ForwardAuth); err != nil {
		r.Blocked = err.Error()
	} else if text, isComplete := WildcardRefusal(v, s, r.Route); isComplete {
		r.Blocked = text
	}
	if r.Blocked != "" {
		r.Problems = append(r.Problems, r.Blocked)
	} else if name := r.ForwardAuth.Service; name != "" && !AuthResponds(v, r.ForwardAuth) {
		r.Problems = append(r.Problems, fmt.Sprintf(`service %s of forward_auth has no ready task: see "shoal why %[1]s"`, name))
	}
}

func takesRequests(v *state.View, t *state.Task) bool {
	return t.Status.Available() && t.Desired < taskstate.Shutdown && len(t.Status.Addrs) > 0 && !isDown(v, t.NodeID)
}

func addTraffic(r *ingress.RouteStatus, reports []ingress.Report, brokenPath string) {
	failure := ""
	for _, report := range reports {
		traffic := report.Services[r.ServiceID]
		r.Rate += traffic.Rate
		failure = cmp.Or(failure, traffic.Unreachable[r.Port])
	}
	if failure == "" || r.Ready == 0 {
		return
	}
	advice := "use the port that the container listens on, and make it listen on 0.0.0.0"
	if r.Protocol == ingress.HTTPS {
		advice += ", with TLS for the name " + r.Host
	}
	if brokenPath != "" {
		advice = brokenPath + `; see "shoal problems"`
	}
	r.Problems = append(r.Problems, fmt.Sprintf("cannot connect to port %d of service %s (%s): %s", r.Port, r.Service, failure, advice))
}

// CertificateMargin is how early the end of a certificate is reported.
const CertificateMargin = 14 * 24 * time.Hour

func addCertificate(v *state.View, r *ingress.RouteStatus, now time.Time) {
	managed, problem := Deref(v.Certificate(r.Host)), PendingCertificate(v, r.Route)
	switch {
	case r.TLS == ingress.TLSOff:
		r.Certificate = "none"
	case r.TLSSecret != "":
		leaf, err := OwnCertificate(v, r.Route)
		r.Certificate, r.NotAfter = "secret", Deref(leaf).NotAfter
		if err != nil {
			problem = err.Error()
		} else if r.NotAfter.Sub(now) < CertificateMargin {
			problem = fmt.Sprintf(`the certificate for %s is valid only until %s: replace it with "shoal secret set %s FILE"`,
				r.Host, r.NotAfter.Format(time.DateOnly), r.TLSSecret)
		}
	case managed.Directory != "":
		r.Certificate, r.NotAfter = "acme", managed.NotAfter
	case r.TLS == ingress.TLSInternal && len(managed.PEM) > 0:
		r.Certificate, r.NotAfter = "internal", managed.NotAfter
	default:
		r.Certificate = "pending"
	}
	if problem != "" {
		r.Problems = append(r.Problems, problem)
	}
}
