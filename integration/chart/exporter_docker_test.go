//go:build docker

package chart

import (
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
)

// exporter connects two releases to a database on a third host, whose NetworkPolicy admits one of them.
func exporter(t *testing.T, s *harness.Site) {
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.PostgreSQL(), debian.PostgresExporter()))
	user := newKubeUser(t, s)
	const install = "shoal app install --resolve-image never "
	user.Expect(t, install+"pg ./postgres", 0)
	user.Expect(t, install+"--connect pg --set node=h3 --wait=false third ./exporter", 0)
	user.Expect(t, install+"--connect pg --set node=h2 metrics ./exporter", 0)
	harness.AwaitOutput(t, user.Host, "exec metrics_exporter wget -qO- http://127.0.0.1:9187/metrics", "\npg_up 1")
	user.Expect(t, "shoal why metrics_exporter --to pg_db:5432", 0, "allowed", "NetworkPolicy db (spec.ingress[0])")

	s.Converged(t, user.Host, "third_exporter", 1)
	third, vip := s.TaskNamespace(t, s.Host(3), "third_exporter"), s.VIP(t, "pg_db", "pg_default")
	third.Resolves(t, "db.pg", vip)
	if third.Accepts(harness.At(vip, 5432)) {
		t.Error("the third release can connect")
	}
}
