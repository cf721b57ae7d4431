package kube

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
)

// updateRetries allows for containers that exit in order to be restarted, as charts do while
// they wait for a failover.
const updateRetries = 3

// workload is an object that becomes a service.
type workload struct {
	*object
	pod     corev1.PodTemplateSpec
	podSpec field // where pod.Spec is in the object
	service stackspec.Service
	hook    *appspec.Hook
	// claims are the volumeClaimTemplates, by name.
	claims  map[string]*claim
	indexed bool // a Job whose tasks get their index

	rolling       *rollingUpdate
	updatePercent int // replaces the parallelism if the number of tasks varies

	traffic []trafficWish // of the Services that balance connections to it
}

func (w *workload) isJob() bool { return w.service.Mode.ReplicatedJob != nil }

func (w *workload) matches(s labels.Selector) bool { return s.Matches(labels.Set(w.pod.Labels)) }

func (t *translator) findWorkloads() {
	for _, o := range t.objects {
		w := &workload{object: o, podSpec: o.at("spec.template.spec")}
		w.service.Name, w.service.Labels = t.serviceName(t.workloadName(o)), t.labels(o.meta.Annotations, o.meta.Labels)
		w.service.Run, w.service.Scheduling = &runspec.Spec{}, &schedspec.Policy{}
		if !t.readWorkload(w) {
			continue
		}
		t.readHook(w)
		w.readStrategy()
		if other := t.out.sources["service "+w.service.Name]; other != nil {
			o.at("metadata.name").refuse("%s at %s also becomes the service %s: rename one", other.kind, other.location, w.service.Name)
		}
		t.out.sources["service "+w.service.Name] = o
		t.checkNamespace(o)
		t.workloads = append(t.workloads, w)
	}
}

// checkNamespace warns if an object names another namespace than a workload does.
func (t *translator) checkNamespace(o *object) {
	elsewhere := func(w *workload) bool { return w.meta.Namespace != "" && w.meta.Namespace != o.meta.Namespace }
	if o.meta.Namespace != "" && slices.ContainsFunc(t.workloads, elsewhere) {
		o.at("metadata.namespace").warn("selectors and policies treat all namespaces of a stack as one: deploy a stack for each")
	}
}

// isControllerLabel reports whether Kubernetes adds a label to pods. Tasks do not get these.
func isControllerLabel(key string) bool {
	return slices.Contains([]string{
		"job-name", "controller-uid", batchv1.JobNameLabel, batchv1.ControllerUidLabel, batchv1.JobCompletionIndexAnnotation,
		appsv1.DefaultDeploymentUniqueLabelKey, appsv1.ControllerRevisionHashLabelKey, appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel,
	}, key)
}

// workloadName adds the kind to a name that workloads of different kinds have. Which one keeps
// the name does not depend on the order of the files.
func (t *translator) workloadName(o *object) string {
	order := []string{"StatefulSet", "Deployment", "ReplicaSet", "ReplicationController", "DaemonSet", "CronJob", "Job", "Pod"}
	earlier := order[:max(slices.Index(order, o.kind), 0)]
	taken := func(other *object) bool {
		return other.value != nil && other.meta.Name == o.meta.Name && slices.Contains(earlier, other.kind)
	}
	if slices.ContainsFunc(t.objects, taken) {
		return o.meta.Name + "-" + strings.ToLower(o.kind)
	}
	return o.meta.Name
}

// readWorkload sets the pod, the mode and the update policy, if the object is a workload.
func (t *translator) readWorkload(w *workload) bool {
	switch v := w.value.(type) {
	case *appsv1.Deployment:
		w.replicated(v.Spec.Template, v.Spec.Replicas, v.Spec.Selector, v.Spec.MinReadySeconds)
		w.deploymentStrategy(v.Spec.Strategy)
	case *appsv1.ReplicaSet:
		w.replicated(v.Spec.Template, v.Spec.Replicas, v.Spec.Selector, v.Spec.MinReadySeconds)
	case *corev1.ReplicationController:
		w.replicated(valueOf(v.Spec.Template), v.Spec.Replicas, &metav1.LabelSelector{MatchLabels: v.Spec.Selector}, v.Spec.MinReadySeconds)
	case *appsv1.StatefulSet:
		t.statefulSet(w, &v.Spec)
	case *appsv1.DaemonSet:
		w.daemonSet(&v.Spec)
	case *corev1.Pod:
		w.barePod(v, t.Chart && len(hookEvents(w.object)) > 0)
	case *batchv1.Job:
		w.job(w.at("spec"), &v.Spec)
	case *batchv1.CronJob:
		w.cronJob(&v.Spec)
	default:
		return false
	}
	return true
}

func (w *workload) replicated(pod corev1.PodTemplateSpec, replicas *int32, selector *metav1.LabelSelector, minReadySeconds int32) {
	w.pod = pod
	w.service.Mode.Replicated = &swarm.ReplicatedService{}
	if replicas != nil {
		w.service.Mode.Replicated.Replicas = new(count(w.at("spec.replicas"), *replicas))
	}
	w.service.UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, Delay: seconds(minReadySeconds), Order: swarm.UpdateOrderStopFirst}
	w.service.Scheduling.UpdateRetries = updateRetries
	oneOf(w.podSpec.at("restartPolicy"), pod.Spec.RestartPolicy, corev1.RestartPolicyAlways)
	if selector != nil && !w.matches(parseSelector(w.at("spec.selector"), selector)) {
		w.at("spec.selector").refuse("does not match spec.template.metadata.labels: give both the same labels")
	}
}

func (w *workload) replicas() int {
	if r := w.service.Mode.Replicated; r != nil && r.Replicas != nil {
		return int(*r.Replicas) //nolint:gosec // from an int32
	}
	return 1
}

func (t *translator) statefulSet(w *workload, s *appsv1.StatefulSetSpec) {
	w.replicated(s.Template, s.Replicas, s.Selector, s.MinReadySeconds)
	w.service.Run.Identity, w.pod.Spec.Subdomain = hostname(w.meta.Name, len("-9999")), s.ServiceName
	oneOf(w.at("spec.podManagementPolicy"), s.PodManagementPolicy, appsv1.OrderedReadyPodManagement, appsv1.ParallelPodManagement)
	w.service.Scheduling.Ordered = s.PodManagementPolicy != appsv1.ParallelPodManagement
	if w.service.Scheduling.Ordered && s.MinReadySeconds > 0 && w.replicas() > 1 {
		w.at("spec.minReadySeconds").warn("only delays updates: a new ordinal starts as soon as the previous one is ready")
	}
	f := w.at("spec.updateStrategy.type")
	oneOf(f, s.UpdateStrategy.Type, appsv1.RollingUpdateStatefulSetStrategyType, appsv1.OnDeleteStatefulSetStrategyType)
	w.service.Scheduling.Partition = int(valueOf(valueOf(s.UpdateStrategy.RollingUpdate).Partition))
	if s.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
		w.service.Scheduling.Partition = w.replicas()
		f.warn("with OnDelete, existing replicas keep their revision even if they restart: use RollingUpdate, with a partition if needed, to update them")
	}
	w.claims = map[string]*claim{}
	for i := range s.VolumeClaimTemplates {
		template := &s.VolumeClaimTemplates[i]
		w.claims[template.Name] = t.claimTemplate(w, w.at("spec").item("volumeClaimTemplates", i), template, valueOf(s.PersistentVolumeClaimRetentionPolicy))
	}
}

func (w *workload) daemonSet(s *appsv1.DaemonSetSpec) {
	w.replicated(s.Template, nil, s.Selector, s.MinReadySeconds)
	w.service.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	f, rolling := w.at("spec.updateStrategy"), valueOf(s.UpdateStrategy.RollingUpdate)
	oneOf(f.at("type"), s.UpdateStrategy.Type, appsv1.RollingUpdateDaemonSetStrategyType)
	w.rolling = newRollingUpdate(f, rolling.MaxSurge, rolling.MaxUnavailable, "0", "1")
}

func (w *workload) barePod(p *corev1.Pod, hook bool) {
	pod := corev1.PodTemplateSpec{ObjectMeta: p.ObjectMeta, Spec: p.Spec}
	pod.Spec.Hostname, w.podSpec = cmp.Or(pod.Spec.Hostname, hostname(p.Name, 0)), w.at("spec")
	switch policy := p.Spec.RestartPolicy; {
	case policy == corev1.RestartPolicyOnFailure:
		w.job(w.at("spec"), &batchv1.JobSpec{Template: pod})
	case policy == corev1.RestartPolicyNever || hook:
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		w.job(w.at("spec"), &batchv1.JobSpec{Template: pod, BackoffLimit: new(int32(0))})
	default:
		w.replicated(pod, new(int32(1)), nil, 0)
	}
	w.podSpec = w.at("spec")
}

func parseSelector(f field, s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		f.refuse("%v", err)
		return labels.Nothing()
	}
	return selector
}

// selected returns the long-running workloads whose pods match a selector.
func (t *translator) selected(s labels.Selector) (found []*workload) {
	for _, w := range t.workloads {
		if !w.isJob() && w.matches(s) {
			found = append(found, w)
		}
	}
	return found
}

func count[T int | int32 | int64](f field, n T) uint64 {
	if n < 0 {
		f.refuse("%d must not be negative", n)
		return 0
	}
	return uint64(n)
}

func seconds[T int32 | int64](n T) time.Duration {
	const century = 100 * 365 * 24 * 3600 // avoids an overflow
	return time.Duration(max(min(int64(n), century), -century)) * time.Second
}

// valueOf returns what p points to, or the zero value.
func valueOf[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
