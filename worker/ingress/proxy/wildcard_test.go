package proxy

import "testing"

func TestAWildcardRouterRestrictsTheHostsThatItOutranks(t *testing.T) {
	port := application(t, echo)
	const router = ",optional,priority="
	p := start(t, table(
		service("own", port, "*.t.test/admin,allow=10.0.0.0/8"+router+"50", "*.t.test/admin/public"+router+"60", "*.t.test/staff,allow=0.0.0.0/0"+router+"50",
			"acme.t.test"+router+"20", "first.t.test"+router+"90", "native.t.test"),
		service("other", port, "other.t.test"+router+"20"),
	))
	responses(t, p, map[string]string{
		"http://any.t.test/admin":         "403 Forbidden",
		"http://acme.t.test/admin":        "403 Forbidden",
		"http://acme.t.test//admin":       "403 Forbidden",
		"http://acme.t.test/admin;a":      "400 the path is invalid or ambiguous",
		"http://acme.t.test/a/..;/admin":  "400 the path is invalid or ambiguous",
		"http://acme.t.test/":             "200 /",
		"http://acme.t.test/admin/public": "200 /admin/public",
		"http://acme.t.test/staff":        "200 /staff",
		"http://first.t.test/admin":       "200 /admin",
		"http://native.t.test/admin":      "200 /admin",
		"http://other.t.test/":            "200 /",
		"http://other.t.test/admin":       "403 Forbidden",
		"http://other.t.test/staff":       "403 Forbidden",
	})
}
