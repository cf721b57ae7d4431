package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"
)

// defaultCheckTime is the engine's default for the interval and the timeout of a health check.
const defaultCheckTime = 30 * time.Second

// HealthCheck is a container's health check, with the engine's defaults filled in.
type HealthCheck struct {
	Command  []string
	Interval time.Duration
	Timeout  time.Duration
	Retries  int
	// StartInterval is 0 unless the service or the image sets one.
	StartInterval time.Duration
}

// HealthCheckOf returns nil if the engine runs no check.
func HealthCheckOf(config *container.Config) *HealthCheck {
	h := config.Healthcheck
	if h == nil || len(h.Test) < 2 {
		return nil
	}
	check := &HealthCheck{
		Interval: cmp.Or(h.Interval, defaultCheckTime),
		Timeout:  cmp.Or(h.Timeout, defaultCheckTime),
		Retries:  retriesOf(h),

		StartInterval: h.StartInterval,
	}
	switch h.Test[0] {
	case "CMD":
		check.Command = h.Test[1:]
	case "CMD-SHELL":
		shell := []string(config.Shell)
		if len(shell) == 0 {
			shell = []string{"/bin/sh", "-c"}
		}
		check.Command = slices.Concat(shell, h.Test[1:])
	default:
		return nil
	}
	return check
}
