package engine

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/google/go-cmp/cmp"
)

func TestHealthCheckIsThatOfTheEngine(t *testing.T) {
	withDefaults := func(command ...string) *HealthCheck {
		return &HealthCheck{Command: command, Interval: 30 * time.Second, Timeout: 30 * time.Second, Retries: 3}
	}
	for _, c := range []struct {
		test, shell []string
		want        *HealthCheck
	}{
		{test: []string{"NONE"}},
		{test: []string{"CMD", "a", "b"}, want: withDefaults("a", "b")},
		{test: []string{"CMD-SHELL", "a b"}, want: withDefaults("/bin/sh", "-c", "a b")},
		{test: []string{"CMD-SHELL", "a b"}, shell: []string{"bash", "-ec"}, want: withDefaults("bash", "-ec", "a b")},
	} {
		got := HealthCheckOf(&container.Config{Shell: c.shell, Healthcheck: &container.HealthConfig{Test: c.test}})
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", c.test, diff)
		}
	}
}
