package kube

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"shoal/api/autoscale"
	"shoal/api/runspec"
	"shoal/manager/plan/deploy"
)

// templated returns a workload with further keys in its spec, its pod and its container. rest ends with a comma.
func templated(kind, rest, spec, container string) string {
	group := "apps/v1"
	if kind == "Job" {
		group = "batch/v1"
	}
	return manifest(group, kind, fmt.Sprintf("spec: {%s template: {spec: {containers: [{name: c, image: i, %s}], %s}}}", rest, container, spec))
}

func TestUpdateStrategies(t *testing.T) {
	const surge = "replicas: 3, strategy: {rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}},"
	for _, c := range []struct{ kind, rest, spec, want string }{
		{"Deployment", surge, "", "start-first 3 0 false"},
		{"Deployment", surge, "hostNetwork: true", "stop-first 1 0 false"},
		{"Deployment", "replicas: 9,", "hostNetwork: true", "stop-first 2 0 false"},
		{"Deployment", "", "", "start-first 1 25 false"},
		{"Deployment", "strategy: {type: Recreate},", "", "stop-first 0 0 true"},
		{"DaemonSet", "", "", "stop-first 1 0 false"},
		{"DaemonSet", "updateStrategy: {rollingUpdate: {maxUnavailable: 50%}},", "", "stop-first 1 50 false"},
	} {
		s := mustTranslate(t, templated(c.kind, c.rest, c.spec, ""), Options{}).Spec.Services[0]
		got := fmt.Sprint(s.UpdateConfig.Order+" ", s.UpdateConfig.Parallelism, s.Scheduling.UpdatePercent, s.Scheduling.Recreate)
		if got != c.want || *s.RollbackConfig != *s.UpdateConfig {
			t.Errorf("%+v: got %s, rollback %+v", c, got, s.RollbackConfig)
		}
	}
}

func TestDifferencesFromKubernetesWarn(t *testing.T) {
	const mounted, spread = "volumeMounts: [{name: v, mountPath: /v}]", "topologySpreadConstraints: [{topologyKey: zone}]"
	for want, text := range map[string]string{
		"0 cannot be kept":  templated("Deployment", "", "hostNetwork: true", ""),
		"minReadySeconds":   templated("Deployment", "minReadySeconds: 5,", "", ""),
		"all 2 tasks":       templated("Job", "parallelism: 2,", "", ""),
		"as with Never":     pod("restartPolicy: OnFailure, volumes: [{name: v}]", mounted),
		"raised to 10m":     pod("", "resources: {limits: {cpu: 5m}}"),
		"raised to 6Mi":     pod("", "resources: {limits: {memory: 5Mi}}"),
		"whenUnsatisfiable": pod(spread, ""),
		"labelSelector":     pod(spread, ""),
		"cannot resolve":    pod("subdomain: peers", ""),
		"policy of the pod": pod("initContainers: [{name: a, image: i, restartPolicy: Never}]", ""),
		"an empty term":     pod("affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1}]}}", ""),
		"get mode 0644":     pod("volumes: [{name: v, downwardAPI: {items: [{path: a, mode: 0}]}}]", mounted),
		"file is empty":     pod("volumes: [{name: v, downwardAPI: {items: [{path: a, resourceFieldRef: {resource: limits.cpu}}]}}]", mounted),
	} {
		if got := mustTranslate(t, text, Options{}).Warnings; !strings.Contains(strings.Join(got, "\n"), want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestAutoscalerIgnoresInitContainers(t *testing.T) {
	text := templated("Deployment", "replicas: 2,", "initContainers: [{name: a, image: i, resources: {requests: {cpu: 8}}}]",
		"resources: {requests: {cpu: 1}}")
	text += manifest("autoscaling/v2", "HorizontalPodAutoscaler", "spec: {maxReplicas: 9, scaleTargetRef: {kind: Deployment, name: x}}")
	s := mustTranslate(t, text, Options{}).Spec.Services[0]
	if s.Autoscale.CPU != (autoscale.Target{Value: 8e8}) || s.TaskTemplate.Resources.Reservations.NanoCPUs != 8e9 || s.Scheduling.UpdatePercent != 25 {
		t.Errorf("autoscaling %+v, scheduling %+v", s.Autoscale, s.Scheduling)
	}
}

func TestWorkloadsOfOneName(t *testing.T) {
	a, b := templated("DaemonSet", "", "", ""), templated("StatefulSet", "", "", "")
	for _, text := range []string{a + b, b + a} {
		if s := mustTranslate(t, text, Options{}).Spec.Services; s[0].Name != "s_x" || s[1].Name != "s_x-daemonset" || s[1].Mode.Global == nil {
			t.Errorf("got %s and %s", s[0].Name, s[1].Name)
		}
	}
}

func TestPodsKeepTheirStartOrderAndCapacity(t *testing.T) {
	const inits = "initContainers: [{name: a, image: i, restartPolicy: Always}, {name: b, image: i}]"
	text := pod(inits, "env: [{name: CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: 1m}}}]") +
		templated("Deployment", "strategy: {type: Recreate},", "", "") + templated("Job", "completions: 2,", "", "") +
		templated("DaemonSet", "updateStrategy: {rollingUpdate: {maxUnavailable: 50%}},", "", "")
	spec := mustTranslate(t, text, Options{}).Spec
	run := spec.Services[0].Run
	if !slices.Equal(run.StartOrder, []string{"a", "b"}) || *run.Env[0].Capacity != (runspec.Capacity{NanoCPUs: 1e6}) {
		t.Errorf("got %+v", run)
	}
	if err := deploy.CheckStack("s", &spec); err != nil {
		t.Error(err)
	}
}
