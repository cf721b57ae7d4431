package kube

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"shoal/api/runspec"
)

func probe(f field, c *corev1.Container, p *corev1.Probe) *runspec.Probe {
	if p == nil || *p == (corev1.Probe{}) {
		return nil
	}
	out := &runspec.Probe{
		InitialDelay: seconds(p.InitialDelaySeconds), Period: seconds(p.PeriodSeconds), Timeout: seconds(p.TimeoutSeconds),
		SuccessThreshold: int(p.SuccessThreshold), FailureThreshold: int(p.FailureThreshold),
	}
	port := func(f field, value intstr.IntOrString) uint16 {
		n, ok := resolvePort(value, c.Ports)
		if !ok {
			f.refuse("the container has no port named %q: add it to ports, or use a number", value.StrVal)
			return 0
		}
		return portNumber(f, n)
	}
	if get := p.HTTPGet; get != nil {
		oneOf(f.at("httpGet.scheme"), get.Scheme, corev1.URISchemeHTTP, corev1.URISchemeHTTPS)
		out.HTTP = &runspec.HTTPProbe{Port: port(f.at("httpGet.port"), get.Port), Path: "/" + strings.TrimPrefix(get.Path, "/"), TLS: get.Scheme == corev1.URISchemeHTTPS}
		for _, h := range get.HTTPHeaders {
			out.HTTP.Headers = append(out.HTTP.Headers, runspec.Header(h))
		}
	}
	if p.TCPSocket != nil {
		out.TCP = &runspec.TCPProbe{Port: port(f.at("tcpSocket.port"), p.TCPSocket.Port)}
	}
	if p.GRPC != nil {
		out.GRPC = &runspec.GRPCProbe{Port: portNumber(f.at("grpc.port"), p.GRPC.Port), Service: valueOf(p.GRPC.Service)}
	}
	for _, arg := range valueOf(p.Exec).Command {
		out.Exec = append(out.Exec, expandLiterals(arg, c.Env))
	}
	if p.SuccessThreshold > 1 && p != c.ReadinessProbe {
		f.at("successThreshold").refuse("must be 1, except in a readiness probe")
	}
	if p.ProbeHandler == (corev1.ProbeHandler{}) {
		f.refuse("needs one of httpGet, tcpSocket, grpc and exec")
	}
	return out
}

// expandLiterals replaces references to variables that have a literal value, as the kubelet
// does in the command of a probe.
func expandLiterals(text string, env []corev1.EnvVar) string {
	pairs := []string{"$$", "$"}
	for _, e := range slices.Backward(env) {
		pairs = append(pairs, "$("+e.Name+")", e.Value)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// resolvePort returns a port that is given by its number or by its name in ports.
func resolvePort(value intstr.IntOrString, ports []corev1.ContainerPort) (int32, bool) {
	if value.Type == intstr.Int {
		return value.IntVal, true
	}
	for _, p := range ports {
		if p.Name == value.StrVal {
			return p.ContainerPort, true
		}
	}
	n, err := strconv.ParseInt(value.StrVal, 10, 32)
	return int32(n), err == nil
}

func portNumber(f field, n int32) uint16 {
	if n < 1 || n > math.MaxUint16 {
		f.refuse("port %d must be between 1 and 65535", n)
		return 0
	}
	return uint16(n)
}

func protocol(f field, p corev1.Protocol) swarm.PortConfigProtocol {
	if oneOf(f.at("protocol"), p, corev1.ProtocolTCP, corev1.ProtocolUDP); p == corev1.ProtocolUDP {
		return swarm.PortConfigProtocolUDP
	}
	return swarm.PortConfigProtocolTCP
}
