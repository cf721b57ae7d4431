package proxy

import (
	"testing"

	"shoal/api/ingress"
)

func TestRoutesCountWhatTheirClientsGot(t *testing.T) {
	web := service("web", application(t, scripted(nil)), "a.test", "a.test/api", "quiet.test", "a.test/admin,allow=10.0.0.0/8")
	empty := service("empty", 1, "b.test")
	empty.Tasks = nil
	p := start(t, table(web, empty))
	for _, url := range []string{
		"a.test/?status=200", "a.test/?status=404", "a.test/?status=200&type=text/event-stream", "a.test/admin",
		"a.test/api?status=500", "a.test/api?status=200&type=application/grpc&trailer=14", "a.test/api?status=200", "b.test/",
	} {
		call(p, "http://"+url)
	}
	p.Set(table(web, empty))

	report := p.Report().Services
	equal(t, "routes with requests", len(report["web"].Routes), 2)
	equal(t, "site", report["web"].Routes["a.test"], ingress.Outcomes{Requests: 3})
	equal(t, "API", report["web"].Routes["a.test/api"], ingress.Outcomes{Requests: 3, Failures: 2})
	equal(t, "without a task", report["empty"].Routes["b.test"], ingress.Outcomes{Requests: 1, Failures: 1})
}
