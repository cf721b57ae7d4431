ingress paths, hosts and certificates:
  objects:
    - &service {kind: Service, spec: {selector: {app: x}, ports: [{name: web, port: 80, targetPort: 8080}, {name: api, port: 90}]}}
    - kind: Ingress
      metadata: {name: o, annotations: {cert-manager.io/issuer: le}}
      spec:
        defaultBackend: &web {service: {name: o, port: {number: 80}}}
        tls: [{hosts: [a.test, "*.c.test"], secretName: pem}]
        rules:
          - {host: a.test, http: {paths: [{path: /v1/, pathType: Exact, backend: &api {service: {name: o, port: {name: api}}}}]}}
          - {host: b.test, http: {paths: [{path: /*, backend: *api}]}}
          - {host: "*.c.test"}
          - {}
  want:
    Routes:
      - {Host: a.test, Path: /v1/, Exact: true, Port: 90, TLS: null, Optional: true}
      - {Host: b.test, Path: null, Port: 90, TLS: "off"}
      - {Host: a.test, Path: null, Port: 8080}
      - {Host: "*.c.test", TLS: null}
      - {Host: "*", TLS: "off"}
missing certificate:
  objects:
    - *service
    - {kind: Ingress, spec: {tls: [{secretName: pem}], rules: [{host: a.test, http: {paths: [{path: /, backend: *web}]}}]}}
  warns: ['internal authority: the Secret "pem"']
  want:
    Routes: [{Host: a.test, TLS: internal}]
private class:
  objects:
    - *service
    - {kind: Ingress, spec: {ingressClassName: internal, rules: [{host: a.test, http: {paths: [{path: /, backend: *web}]}}]}}
  warns: [may not be public]
  want:
    Routes: [{Host: a.test, Respond: 403}]
nginx annotations:
  objects:
    - *service
    - kind: Ingress
      metadata:
        annotations:
          kubernetes.io/tls-acme: "true"
          nginx.ingress.kubernetes.io/rewrite-target: /$2
          nginx.ingress.kubernetes.io/ssl-redirect: "false"
          nginx.ingress.kubernetes.io/whitelist-source-range: 192.0.2.0/24, 198.51.100.1
          nginx.ingress.kubernetes.io/backend-protocol: GRPC
          nginx.ingress.kubernetes.io/affinity: cookie
          nginx.ingress.kubernetes.io/proxy-body-size: 1k
          nginx.ingress.kubernetes.io/proxy-read-timeout: "2"
          nginx.ingress.kubernetes.io/proxy-buffering: "on"
      spec: {tls: [{}], rules: [{host: a.test, http: {paths: [{path: "/api(/|$)(.*)", backend: *web}, {path: /b, backend: *web}]}}]}
  warns: [proxy-buffering, "has no group"]
  want:
    Routes:
      - {Path: /api, Rewrite: /, AllowHTTP: true, Allow: [192.0.2.0/24, 198.51.100.1/32], Protocol: h2c, Sticky: true, MaxBody: 1024, Timeout: 2000000000}
      - {Path: /b, StringPrefix: true, IgnoreCase: true, Respond: 403}
a broader rule does not bypass a login:
  objects:
    - *service
    - kind: Ingress
      metadata: {name: admin, annotations: {nginx.ingress.kubernetes.io/auth-url: "http://login.test"}}
      spec: {rules: [{host: a.test, http: {paths: [{path: /admin, backend: *web}]}}]}
    - kind: Ingress
      spec: {rules: [{host: a.test, http: {paths: [{path: /, backend: *web}, {path: /ad, backend: *web}, {path: /ad/, backend: *api}]}}]}
  warns: [it must name a Service]
  want: {Routes: [{Path: /admin, Respond: 403}, {Path: null, Port: 8080}, {Path: /ad, Port: 8080}, {Path: /ad/, Port: 90}]}
HTTPRoute:
  objects:
    - *service
    - kind: HTTPRoute
      spec:
        parentRefs: &gateway [{name: g}]
        hostnames: [a.test]
        rules:
          - filters: [{type: RequestRedirect, requestRedirect: {scheme: https, port: 443}}]
          - backendRefs: [{name: o, port: 80, weight: 3}, {name: o, port: 90}, {name: gone, weight: 0}]
          - matches: [{path: {value: /v1}, method: POST, headers: [{name: x-a, value: b}]}]
            timeouts: {request: 1s}
            backendRefs: &refs [{name: o, port: 90}]
            filters:
              - {type: URLRewrite, urlRewrite: {hostname: b.test, path: {type: ReplacePrefixMatch, replacePrefixMatch: /v2}}}
              - {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: a, value: b}], remove: [c]}}
              - {type: ResponseHeaderModifier, responseHeaderModifier: {add: [{name: d, value: e}]}}
          - matches: [{path: {type: Exact, value: /old}}]
            filters:
              - type: RequestRedirect
                requestRedirect: {scheme: http, hostname: b.test, port: 81, statusCode: 301, path: {type: ReplaceFullPath, replaceFullPath: /new}}
  want:
    Routes:
      - {Host: a.test, TLS: null, Port: 8080, Weight: 750, Optional: true}
      - {Port: 90, Weight: 250}
      - Path: /v1
        Method: POST
        Headers: [{Name: X-A, Value: b}]
        Timeout: 1000000000
        Rewrite: /v2
        SetHeaders: [{Name: A, Value: b}, {Name: C, Value: ""}, {Name: Host, Value: b.test}]
        AddResponseHeaders: [{Name: D, Value: e}]
      - {Path: /old, Exact: true, Port: null, Redirect: "http://b.test:81/new", RedirectCode: 301}
an HTTPRoute is never refused:
  objects:
    - *service
    - kind: HTTPRoute
      metadata: {name: first}
      spec:
        parentRefs: *gateway
        hostnames: [a.test]
        rules:
          - {matches: [{headers: [{type: RegularExpression, name: a, value: b}]}], backendRefs: *refs}
          - backendRefs: [{name: o, port: 80, group: other}]
          - backendRefs: [{name: o, port: 80, kind: Bucket}]
          - backendRefs: [{name: o, port: 80, namespace: other}]
    - {kind: HTTPRoute, spec: {parentRefs: *gateway, hostnames: [a.test], rules: [{backendRefs: *refs, filters: [{type: ExtensionRef, extensionRef: {}}]}]}}
    - {kind: HTTPRoute, spec: {parentRefs: [{kind: Service, name: o}], rules: [{backendRefs: *refs}]}}
    - {kind: HTTPRoute, spec: {hostnames: 1}}
    - {kind: HTTPRoute, apiVersion: gateway.networking.k8s.io/v9}
    - {kind: HTTPRoute, apiVersion: other.test/v1}
  warns: ["first: spec.rules[0]: its requests get the status 403: only the match types", not a Service, not a Service, not a Service, extensionRef, not attached, (no route), (no route), no effect]
  want: {Routes: [{Host: a.test, Respond: 403}]}
an HTTPRoute has the hosts of its listeners:
  objects:
    - *service
    - kind: Gateway
      apiVersion: gateway.networking.k8s.io/v1
      metadata: {name: g}
      spec:
        listeners:
          - {name: a, protocol: HTTPS, port: 443, hostname: a.test}
          - {name: b, protocol: HTTPS, port: 443, hostname: b.test}
          - {name: c, protocol: HTTP, port: 80, hostname: c.test}
    - {kind: HTTPRoute, spec: {parentRefs: [{name: g, sectionName: a}, {name: g, port: 80}], rules: [{backendRefs: *refs}]}}
  want: {Routes: [{Host: a.test}, {Host: c.test}]}
