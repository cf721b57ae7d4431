package route

import (
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/usage"
)

func usageOperations() map[string]operation {
	names := openapi3.NewArraySchema().WithItems(openapi3.NewStringSchema())
	return map[string]operation{
		"GET /usage/nodes": {id: "NodeUsage", summary: "Show the CPU and memory usage of nodes", out: []usage.NodeUsage{}, params: params{
			query("node", names, "Node names or IDs. Defaults to all nodes."),
		}},
		"GET /usage/services": {id: "ServiceUsage", summary: "Show the CPU and memory usage of services and their tasks", out: []usage.ServiceUsage{}, params: params{
			query("service", names, "Service names or IDs. Defaults to all services."),
		}},
		"GET /usage/nodes/{id}/history":    {id: "NodeUsageHistory", summary: "Get the last hour of samples of a node's tasks", out: usage.History{}},
		"GET /usage/services/{id}/history": {id: "ServiceUsageHistory", summary: "Get the last hour of samples of a service's tasks", out: usage.History{}},
	}
}
