package kube

import (
	"strings"

	"github.com/docker/docker/api/types/swarm"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"shoal/api/rollout"
)

// rollingUpdate is the strategy of a Deployment or a DaemonSet.
type rollingUpdate struct {
	field
	surge, unavailable *intstr.IntOrString
}

func newRollingUpdate(strategy field, surge, unavailable *intstr.IntOrString, defaultSurge, defaultUnavailable string) *rollingUpdate {
	return &rollingUpdate{
		field: strategy.at("rollingUpdate"), surge: intstr.ValueOrDefault(surge, intstr.Parse(defaultSurge)),
		unavailable: intstr.ValueOrDefault(unavailable, intstr.Parse(defaultUnavailable)),
	}
}

func (w *workload) deploymentStrategy(s appsv1.DeploymentStrategy) {
	f, rolling := w.at("spec.strategy"), valueOf(s.RollingUpdate)
	oneOf(f.at("type"), s.Type, appsv1.RollingUpdateDeploymentStrategyType, appsv1.RecreateDeploymentStrategyType)
	if s.Type == appsv1.RecreateDeploymentStrategyType {
		w.service.UpdateConfig.Parallelism, w.service.Scheduling.Recreate = 0, true
		return
	}
	w.rolling = newRollingUpdate(f, rolling.MaxSurge, rolling.MaxUnavailable, "25%", "25%")
}

// updates applies the strategy once the ports and volumes are known. Rollbacks use it too.
func (p *podBuilder) updates() {
	if p.rolling != nil {
		p.applyRolling(p.rolling)
	}
	if update := p.service.UpdateConfig; update != nil {
		p.service.RollbackConfig = new(*update)
	}
}

func (p *podBuilder) applyRolling(r *rollingUpdate) {
	update, global := p.service.UpdateConfig, p.service.Mode.Global != nil
	surge, surgePercent := scaled(r.at("maxSurge"), r.surge, p.replicas(), true)
	unavailable, unavailablePercent := scaled(r.at("maxUnavailable"), r.unavailable, p.replicas(), global)
	update.Parallelism, p.updatePercent = max(unavailable, 1), unavailablePercent
	// A replacement could not bind the ports of a running task, or write to its volume.
	exclusive := p.writesClaim() || p.spec.HostNetwork || len(p.service.EndpointSpec.Ports)+len(p.service.Run.Ports) > 0
	switch {
	case surge > 0 && !exclusive:
		update.Order, update.Parallelism, p.updatePercent = swarm.UpdateOrderStartFirst, surge, surgePercent
		switch {
		case update.Delay == 0:
		case unavailable > 0 && !global: // a replaced task counts as unavailable until its delay has passed
			update.Parallelism, p.updatePercent = min(surge, unavailable), 0
		default:
			p.at("spec.minReadySeconds").warn("only delays the next replacement: an old task stops as soon as the new one is ready")
		}
	case surge > 0 && unavailable == 0:
		r.at("maxUnavailable").warn("0 cannot be kept: updates stop one task at a time before replacing it, " +
			"because the pod uses a port of the host or writes to a claim that is not ReadWriteMany")
	}
	if global || p.service.Mode.Replicated.Replicas == nil {
		p.service.Scheduling.UpdatePercent = p.updatePercent
	}
}

// scaled returns a number of tasks, and the percentage if v is one.
func scaled(f field, v *intstr.IntOrString, replicas int, roundUp bool) (tasks uint64, percent int) {
	n, err := intstr.GetScaledValueFromIntOrPercent(v, max(replicas, 1), roundUp)
	if err != nil {
		f.refuse(`must be an integer or a percentage, such as "25%%"`)
	}
	if v.Type == intstr.String {
		percent, _ = intstr.GetScaledValueFromIntOrPercent(v, 100, roundUp) // checked above
	}
	return count(f, n), min(percent, 100)
}

// readStrategy turns the annotations for canary and blue-green updates into the setting.
func (w *workload) readStrategy() {
	f, strategy := w.at("metadata.annotations"), rollout.Strategy{}
	strategy.Canary = strategyAnnotation(w, rollout.CanaryLabel, rollout.ParseCanary)
	strategy.BlueGreen = strategyAnnotation(w, rollout.BlueGreenLabel, rollout.ParseBlueGreen)
	if err := strategy.Validate(); err != nil {
		f.refuse("%v", err)
	}
	if !strategy.IsZero() {
		w.service.Strategy, w.origins["Strategy"] = &strategy, f
	}
}

func strategyAnnotation[T any](w *workload, name string, parse func(string) (*T, error)) *T {
	text, found := w.meta.Annotations[name]
	if !found {
		return nil
	}
	delete(w.service.Labels, name)
	value, err := parse(strings.TrimSpace(text))
	if err != nil {
		w.at("metadata.annotations").refuse("%s: %v", name, err)
		return nil
	}
	return value
}
