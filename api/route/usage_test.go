package route

import (
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/usage"
)

func usageOperations() map[string]operation {
	names := openapi3.NewArraySchema().WithItems(openapi3.NewStringSchema())
	text := openapi3.NewStringSchema()
	stack := query("stack", text, "Only the services of this stack.")
	services := query("service", names, "Service names or IDs. Defaults to all services.")
	until := query("until", text, "End of the range, in the same form. Defaults to now.")
	return map[string]operation{
		"GET /usage/figures": {id: "Figures", summary: "Get the requests and the usage in a range of the last week", out: usage.Figures{}, params: params{
			stack, services, query("node", names, "Node names or IDs. Defaults to all nodes."),
			query("since", text, "Start of the range: a timestamp, or a duration before now such as 7d. Defaults to an hour before the end."), until,
			query("step", text, "Least time between points, such as 1m. The default yields at most 360 points."),
		}},
		"GET /usage/requests": {id: "RequestLog", summary: "List failed and slow requests, oldest first", out: usage.RequestLog{}, params: params{
			stack, services, query("host", text, "Host of the request or of its route."),
			query("status", text, "Status such as 502, or class such as 5xx."), query("id", text, "Value of X-Request-Id."),
			query("since", text, "Start of the range: a timestamp, or a duration before now such as 1h. Defaults to a week ago."), until,
		}},
		"GET /usage/nodes": {id: "NodeUsage", summary: "Show the CPU and memory usage of nodes", out: []usage.NodeUsage{}, params: params{
			query("node", names, "Node names or IDs. Defaults to all nodes."),
		}},
		"GET /usage/disks": {id: "NodeDiskUsage", summary: "Show what occupies the disks of nodes", out: []usage.NodeSpace{}, params: params{
			query("node", names, "Node names or IDs. Defaults to all nodes."),
		}},
		"GET /usage/services": {id: "ServiceUsage", summary: "Show the CPU and memory usage of services and their tasks", out: []usage.ServiceUsage{}, params: params{
			query("service", names, "Service names or IDs. Defaults to all services."),
		}},
		"GET /usage/nodes/{id}/history":    {id: "NodeUsageHistory", summary: "Get the last hour of samples of a node's tasks", out: usage.History{}},
		"GET /usage/services/{id}/history": {id: "ServiceUsageHistory", summary: "Get the last hour of samples of a service's tasks", out: usage.History{}},
	}
}
