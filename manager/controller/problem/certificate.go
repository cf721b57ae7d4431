package problem

import (
	"cmp"
	"fmt"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/internal/net/pki"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	rootMargin       = 180 * 24 * time.Hour
	certificateGrace = time.Minute
	// renewalGrace covers an outage of the authority, which does no harm while the certificate has weeks left.
	renewalGrace = time.Hour
)

func badCertificates(f facts) (found []condition) {
	for s := range f.view.ServicesRouted() {
		for _, r := range s.ActiveRoutes {
			c := condition{key: certificateKey(r.Host), object: routeObject(s, r.Host), stack: stackOf(s), grace: certificateGrace}
			switch {
			case r.TLSSecret != "":
				found = append(found, ownCertificate(f, r, c)...)
			case r.Managed():
				found = append(found, managedCertificate(f, r, c)...)
				found = append(found, leftChallenge(f.view, r, c)...)
			}
		}
	}
	return append(found, expiringRoot(f)...)
}

func certificateKey(name string) string { return string(notify.CertificateExpiring) + "/" + name }

// expiring completes c for a certificate that ends soon, or has ended.
func expiring(c condition, notAfter, now time.Time) []condition {
	c.summary = fmt.Sprintf("the certificate for %s is valid only until %s", c.object.Name, notAfter.Format(time.DateOnly))
	if now.After(notAfter) {
		c.summary = fmt.Sprintf("the certificate for %s has expired", c.object.Name)
		c.critical = true
		c.grace = 0
	}
	return []condition{c}
}

func ownCertificate(f facts, r ingress.Route, c condition) []condition {
	c.fix = "shoal secret set " + r.TLSSecret + " FILE"
	leaf, err := query.OwnCertificate(f.view, r)
	if err != nil {
		c.summary = "the certificate for " + r.Host + " cannot be used"
		c.cause = err.Error()
		c.critical = true
		return []condition{c}
	}
	if leaf.NotAfter.Sub(f.now) >= query.CertificateMargin {
		return nil
	}
	c.cause = fmt.Sprintf("the one in secret %s ends at %s", r.TLSSecret, leaf.NotAfter.UTC().Format(time.RFC3339))
	return expiring(c, leaf.NotAfter, f.now)
}

// managedCertificate does not take the internal certificate that replaces an expired one for a repair.
func managedCertificate(f facts, r ingress.Route, c condition) []condition {
	stored := query.Deref(f.view.Certificate(r.Host))
	c.cause = stored.Error
	c.fix = "shoal route ls"
	// A short-lived certificate is a problem only once its renewal is overdue.
	margin := min(query.CertificateMargin, stored.NotAfter.Sub(stored.RenewAt)/2)
	isPending := r.TLS == ingress.TLSAuto && stored.Directory == ""
	switch {
	case isPending && f.view.HasTrustedWildcard(r.Host):
		c.summary = r.Host + " uses the certificate of its wildcard, because it has none of its own"
		c.cause = cmp.Or(c.cause, "no order has finished")
		c.grace = renewalGrace
		return []condition{c}
	case isPending:
		return missingCertificate(f.view, c)
	case stored.NotAfter.IsZero():
		return []condition{unknown(c.key)}
	case stored.NotAfter.Sub(f.now) < margin:
		return expiring(c, stored.NotAfter, f.now)
	case stored.Error != "":
		c.summary = "ordering a certificate for " + r.Host + " keeps failing"
		c.grace = renewalGrace
		return []condition{c}
	case r.TLS == ingress.TLSAuto && (f.now.After(stored.RenewAt) || stored.Directory != f.view.RouteSettings().ACMEDirectory):
		return []condition{unknown(c.key)} // a change of the settings clears the error
	}
	return nil
}

// leftChallenge completes c if the DNS provider does not remove the record of a challenge.
func leftChallenge(v *state.View, r ingress.Route, c condition) []condition {
	record := query.Deref(v.Certificate(r.Host)).Challenge
	if record == nil || record.Failures == 0 {
		return nil
	}
	c.key = certificateKey("challenge/" + r.Host)
	c.summary = "the TXT record " + record.Name + " of a DNS challenge cannot be removed"
	c.cause = "the DNS provider refuses or does not respond; the leader's log has the error"
	c.fix = "shoal route settings"
	c.grace = renewalGrace
	return []condition{c}
}

// missingCertificate is critical only if certificates are ordered: a cluster without an account may be a test.
func missingCertificate(v *state.View, c condition) []condition {
	c.summary = c.object.Name + " has no certificate that browsers trust"
	c.grace = retryTime
	if v.RouteSettings().ACMEEmail == "" {
		c.cause = "none is ordered without an ACME account; for a private site, give the route the option tls=internal"
		c.fix = "shoal route settings --acme-email ADDRESS"
		return []condition{c}
	}
	c.cause = cmp.Or(c.cause, "its order has not finished")
	c.critical = true
	return []condition{c}
}

func expiringRoot(f facts) []condition {
	root, err := pki.ParseCert(query.Deref(f.view.Cluster()).RootCert)
	if err != nil || root.NotAfter.Sub(f.now) >= rootMargin {
		return nil
	}
	const name = "root CA"
	return []condition{{
		key: certificateKey(name), object: api.ProblemObject{Type: api.ObjectCluster, Name: name}, fix: "shoal ca rotate",
		summary: "the cluster's root certificate is valid only until " + root.NotAfter.Format(time.DateOnly),
		cause:   "nodes cannot connect to each other once it has expired",
	}}
}

func overdueNodeCertificates(f facts) (found []condition) {
	for n := range f.view.Nodes() {
		key := "node-certificate/" + n.ID
		switch validity, hasResponded := f.samples.certificates[n.ID]; {
		case !hasResponded:
			found = append(found, unknown(key))
		case validity.RenewalOverdue(f.now):
			object := nodeObject(f.view, n.ID)
			found = append(found, condition{
				key: key, object: object, summary: "node " + object.Name + " has not renewed its certificate",
				cause: "it expires on " + validity.NotAfter.UTC().Format(time.RFC3339),
				fix:   `check the clock and the disk of that host; "journalctl -u shoal" there shows the error`,
			})
		}
	}
	return found
}
