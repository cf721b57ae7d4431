package kube

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file declares the part of Gateway API's HTTPRoute that routes can reproduce.
// All other fields are unknown to the decoder, so a new one cannot be overlooked.

// The types have the JSON keys of gateway.networking.k8s.io/v1.
type (
	// HTTPRoute is the whole object.
	HTTPRoute struct {
		metav1.TypeMeta
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     HTTPRouteSpec     `json:"spec"`
		Status   struct{}          `json:"status"`
	}
	// HTTPRouteSpec applies each rule to each host.
	HTTPRouteSpec struct {
		ParentRefs []ParentReference `json:"parentRefs"`
		Hostnames  []string          `json:"hostnames"`
		Rules      []HTTPRouteRule   `json:"rules"`
	}
	// HTTPRouteRule handles the requests that meet any of its matches.
	HTTPRouteRule struct {
		Name        string                     `json:"name"`
		Matches     []HTTPRouteMatch           `json:"matches"`
		Filters     []HTTPRouteFilter          `json:"filters"`
		BackendRefs []HTTPBackendRef           `json:"backendRefs"`
		Timeouts    map[string]metav1.Duration `json:"timeouts"`
	}
	// HTTPRouteMatch has conditions that must all hold.
	HTTPRouteMatch struct {
		Path    HTTPPathMatch `json:"path"`
		Method  string        `json:"method"`
		Headers []HTTPHeader  `json:"headers"`
	}
	// HTTPPathMatch is a prefix by default.
	HTTPPathMatch struct {
		Type  string `json:"type"`
		Value string `json:"value"`
	}
	// HTTPHeader has a Type only in a match.
	HTTPHeader struct {
		Type  string `json:"type"`
		Name  string `json:"name"`
		Value string `json:"value"`
	}
	// HTTPBackendRef is a Service by default.
	HTTPBackendRef struct {
		Group     string  `json:"group"`
		Kind      string  `json:"kind"`
		Namespace string  `json:"namespace"`
		Name      string  `json:"name"`
		Port      int32   `json:"port"`
		Weight    *uint32 `json:"weight"`
	}
	// HTTPRouteFilter has the field that Type names.
	HTTPRouteFilter struct {
		Type                   string                    `json:"type"`
		RequestHeaderModifier  HTTPHeaderFilter          `json:"requestHeaderModifier"`
		ResponseHeaderModifier HTTPHeaderFilter          `json:"responseHeaderModifier"`
		RequestRedirect        HTTPRequestRedirectFilter `json:"requestRedirect"`
		URLRewrite             HTTPURLRewriteFilter      `json:"urlRewrite"`
	}
	// HTTPHeaderFilter changes headers.
	HTTPHeaderFilter struct {
		Set    []HTTPHeader `json:"set"`
		Add    []HTTPHeader `json:"add"`
		Remove []string     `json:"remove"`
	}
	// HTTPRequestRedirectFilter keeps the parts of the URL that it omits.
	HTTPRequestRedirectFilter struct {
		Scheme     string            `json:"scheme"`
		Hostname   string            `json:"hostname"`
		Port       int               `json:"port"`
		Path       *HTTPPathModifier `json:"path"`
		StatusCode int               `json:"statusCode"`
	}
	// HTTPURLRewriteFilter changes the request for the backend.
	HTTPURLRewriteFilter struct {
		Hostname string            `json:"hostname"`
		Path     *HTTPPathModifier `json:"path"`
	}
	// HTTPPathModifier has the field that Type names.
	HTTPPathModifier struct {
		Type               string `json:"type"`
		ReplaceFullPath    string `json:"replaceFullPath"`
		ReplacePrefixMatch string `json:"replacePrefixMatch"`
	}
)

// ParentReference is a Gateway by default.
type ParentReference struct {
	Group       string `json:"group"`
	Kind        string `json:"kind"`
	Namespace   string `json:"namespace"`
	Name        string `json:"name"`
	SectionName string `json:"sectionName"`
	Port        int32  `json:"port"`
}

// A Gateway is only read for its listeners, so its other fields may be unknown.
type (
	// Gateway is the whole object.
	Gateway struct {
		metav1.TypeMeta
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     struct {
			GatewayClassName string     `json:"gatewayClassName"`
			Listeners        []Listener `json:"listeners"`
			TLS              struct {
				Frontend json.RawMessage `json:"frontend"` // validates client certificates
			} `json:"tls"`
		} `json:"spec"`
	}
	// Listener accepts the requests for a host, or without one for all.
	Listener struct {
		Name     string `json:"name"`
		Hostname string `json:"hostname"`
		Port     int32  `json:"port"`
		Protocol string `json:"protocol"`
		TLS      struct {
			CertificateRefs    []ParentReference `json:"certificateRefs"`
			FrontendValidation json.RawMessage   `json:"frontendValidation"`
		} `json:"tls"`
	}
)
