package kube

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"shoal/api"
)

// tolerateUnreadyAnnotation is the predecessor of publishNotReadyAddresses.
const tolerateUnreadyAnnotation = "service.alpha.kubernetes.io/tolerate-unready-endpoints"

// applyServices gives each workload an endpoint for every Service that selects it.
func (t *translator) applyServices() {
	published := map[string]*object{} // by PORT/PROTOCOL
	for o, s := range each[corev1.Service](t) {
		f := o.at("spec")
		backends := t.backends(f, s)
		wishTraffic(f, s, backends)
		for _, w := range backends {
			w.service.Endpoints = append(w.service.Endpoints, t.endpoint(f, s, w))
			w.origins["Endpoints"] = f.at("ports")
			slices.SortFunc(w.service.Endpoints, func(a, b api.Endpoint) int { return cmp.Compare(a.Name, b.Name) })
		}
		if s.Spec.Type != corev1.ServiceTypeNodePort && s.Spec.Type != corev1.ServiceTypeLoadBalancer {
			if i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 }); i >= 0 {
				f.item("ports", i).at("nodePort").warn("no effect: set type to NodePort to publish it")
			}
			continue
		}
		backends = publishable(f, s, backends)
		for i, port := range s.Spec.Ports {
			publish(f.item("ports", i), s, port, backends, published)
		}
	}
}

func (t *translator) backends(f field, s *corev1.Service) []*workload {
	oneOf(f.at("type"), s.Spec.Type,
		corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeExternalName)
	if ip := clusterIP(s); ip != "" && ip != corev1.ClusterIPNone {
		f.at("clusterIP").warn("no effect: the cluster assigns the address")
	}
	selector := maps.Clone(s.Spec.Selector)
	delete(selector, appsv1.StatefulSetPodNameLabel)
	delete(selector, appsv1.PodIndexLabel)
	found := t.selected(labels.SelectorFromSet(selector))
	if len(selector) < len(s.Spec.Selector) {
		found = slices.DeleteFunc(found, func(w *workload) bool { return w.selectedPod(s) == "" })
	}
	switch {
	case s.Spec.Type == corev1.ServiceTypeExternalName:
		return t.aliasHolder(f, s)
	case len(s.Spec.Selector) == 0:
		f.at("selector").refuse("is required: a Service can only stand for workloads of its stack")
		return nil
	case len(found) == 0:
		f.at("selector").warn("no effect: it matches no long-running workload on the stack's network")
	}
	return found
}

// aliasHolder returns the workload that stores an ExternalName. The name resolves even if it has no task.
func (t *translator) aliasHolder(f field, s *corev1.Service) []*workload {
	if s.Spec.ExternalName == "" {
		f.at("externalName").refuse("is required for the type ExternalName")
	}
	for _, w := range t.workloads {
		if w.hook == nil && !w.test && !w.pod.Spec.HostNetwork {
			return []*workload{w}
		}
	}
	f.at("externalName").warn("no effect: no workload is on the stack's network")
	return nil
}

// selectedPod returns the hostname of the one replica of a StatefulSet that a Service selects, or "".
func (w *workload) selectedPod(s *corev1.Service) string {
	name := cmp.Or(s.Spec.Selector[appsv1.StatefulSetPodNameLabel], w.meta.Name+"-"+s.Spec.Selector[appsv1.PodIndexLabel])
	ordinal, ours := strings.CutPrefix(name, w.meta.Name+"-")
	if !ours || ordinal == "" || strings.Trim(ordinal, "0123456789") != "" || w.service.Run.Identity == "" || w.pod.Spec.HostNetwork {
		return ""
	}
	return w.service.Run.Identity + "-" + ordinal
}

func clusterIP(s *corev1.Service) string {
	return cmp.Or(append([]string{s.Spec.ClusterIP}, s.Spec.ClusterIPs...)...)
}

func (t *translator) endpoint(f field, s *corev1.Service, w *workload) api.Endpoint {
	e := api.Endpoint{Name: s.Name}
	if namespace := t.namespace(f.object); namespace != t.stack {
		e.Namespace = namespace
	}
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		e.ExternalName = s.Spec.ExternalName
		return e
	}
	oneOf(f.at("sessionAffinity"), s.Spec.SessionAffinity, corev1.ServiceAffinityNone, corev1.ServiceAffinityClientIP)
	e.Hostname = w.selectedPod(s)
	e.Headless = clusterIP(s) == corev1.ClusterIPNone || e.Hostname != "" || w.pod.Spec.HostNetwork
	e.SessionAffinity = s.Spec.SessionAffinity == corev1.ServiceAffinityClientIP && !e.Headless
	if s.Spec.SessionAffinity == corev1.ServiceAffinityClientIP && w.pod.Spec.HostNetwork {
		f.at("sessionAffinity").warn("no effect on %s %s, which is on the host network", w.kind, w.meta.Name)
	}
	unready := s.Spec.PublishNotReadyAddresses || s.Annotations[tolerateUnreadyAnnotation] == "true"
	if e.PublishNotReady = unready && e.Headless; unready && !e.Headless {
		f.at("publishNotReadyAddresses").warn("no effect: only a headless Service includes tasks that are not ready")
	}
	for i, port := range s.Spec.Ports {
		at := f.item("ports", i)
		if target, ok := w.targetPort(at, port); ok {
			e.Ports = append(e.Ports, api.EndpointPort{Name: port.Name, Protocol: protocol(at, port.Protocol), Port: portNumber(at.at("port"), port.Port), TargetPort: target})
		}
	}
	if e.Headless && clusterIP(s) != corev1.ClusterIPNone && slices.ContainsFunc(e.Ports, api.EndpointPort.Translated) {
		f.at("ports").warn("not forwarded: the name resolves to the pods of %s, so clients must connect to targetPort", w.meta.Name)
	}
	return e
}

// targetPort returns the container port behind a port of a Service. As in Kubernetes, a
// workload that lacks a named port does not serve it.
func (w *workload) targetPort(f field, port corev1.ServicePort) (uint16, bool) {
	if port.TargetPort == (intstr.IntOrString{}) || port.TargetPort == intstr.FromString("") {
		return portNumber(f.at("port"), port.Port), true
	}
	n, ok := resolvePort(port.TargetPort, w.containerPorts())
	if !ok {
		f.at("targetPort").warn("no effect on %s %s, which has no port named %q", w.kind, w.meta.Name, port.TargetPort.StrVal)
		return 0, false
	}
	return portNumber(f.at("targetPort"), n), true
}

// publishedPort returns the port that a Service asks for on the nodes, or 0.
func publishedPort(s *corev1.Service, port corev1.ServicePort) int32 {
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		return cmp.Or(port.NodePort, port.Port)
	}
	return port.NodePort
}

// publishable returns the backends that the routing mesh can forward to.
func publishable(f field, s *corev1.Service, backends []*workload) (kept []*workload) {
	for _, w := range backends {
		switch {
		case w.pod.Spec.HostNetwork:
			f.at("type").warn("no effect on %s %s, which already listens on its nodes", w.kind, w.meta.Name)
		case w.selectedPod(s) != "":
			f.at("selector").refuse("a published port cannot select a single pod: use type ClusterIP, or a hostPort")
		default:
			kept = append(kept, w)
		}
	}
	return kept
}

// publish adds a port to the routing mesh, which forwards it to one service.
func publish(f field, s *corev1.Service, port corev1.ServicePort, backends []*workload, published map[string]*object) {
	var serving *workload
	config := swarm.PortConfig{Name: port.Name, Protocol: protocol(f, port.Protocol), PublishMode: swarm.PortConfigPublishModeIngress}
	for _, w := range backends {
		if target, ok := w.targetPort(f, port); ok && serving != nil {
			f.refuse("selects %s and %s, but a published port belongs to one workload: narrow the selector, or use type ClusterIP", serving.meta.Name, w.meta.Name)
		} else if ok {
			serving, config.TargetPort = w, uint32(target)
		}
	}
	if serving == nil {
		return
	}
	wanted := publishedPort(s, port)
	key := fmt.Sprintf("%d/%s", wanted, config.Protocol)
	switch other := published[key]; {
	case other != nil && port.NodePort != 0:
		f.at("nodePort").refuse("Service %s publishes %s too: change one", other.meta.Name, key)
	case wanted == 0 || other != nil:
		f.warn("published on a free port of every node; 'shoal service ls' shows which")
	default:
		config.PublishedPort, published[key] = uint32(portNumber(f, wanted)), f.object
		f.warn("published on port %s of every node", key)
	}
	serving.service.EndpointSpec.Ports = append(serving.service.EndpointSpec.Ports, config)
	serving.origins[fmt.Sprintf("[%d/%s]", config.PublishedPort, config.Protocol)] = f
}
