package kube

import (
	"cmp"
	"fmt"
	"slices"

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
		for i, port := range s.Spec.Ports {
			publish(f.item("ports", i), s, port, backends, published)
		}
	}
}

func (t *translator) backends(f field, s *corev1.Service) []*workload {
	oneOf(f.at("type"), s.Spec.Type, corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer)
	if ip := clusterIP(s); ip != "" && ip != corev1.ClusterIPNone {
		f.at("clusterIP").warn("no effect: the cluster assigns the address")
	}
	found := slices.DeleteFunc(t.selected(labels.SelectorFromSet(s.Spec.Selector)), func(w *workload) bool { return w.pod.Spec.HostNetwork })
	switch {
	case s.Spec.Type == corev1.ServiceTypeExternalName:
		return nil
	case len(s.Spec.Selector) == 0:
		f.at("selector").refuse("is required: a Service can only stand for workloads of its stack")
		return nil
	case s.Spec.Selector[appsv1.StatefulSetPodNameLabel]+s.Spec.Selector[appsv1.PodIndexLabel] != "":
		f.at("selector").refuse("cannot select a single pod: use its name under the headless Service")
	case len(found) == 0:
		f.at("selector").warn("no effect: it matches no long-running workload on the stack's network")
	}
	return found
}

func clusterIP(s *corev1.Service) string {
	return cmp.Or(append([]string{s.Spec.ClusterIP}, s.Spec.ClusterIPs...)...)
}

func (t *translator) endpoint(f field, s *corev1.Service, w *workload) api.Endpoint {
	e := api.Endpoint{Name: s.Name, Headless: clusterIP(s) == corev1.ClusterIPNone}
	if namespace := t.namespace(f.object); namespace != t.stack {
		e.Namespace = namespace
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
