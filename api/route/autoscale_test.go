package route

import "shoal/api/autoscale"

func autoscaleOperations() map[string]operation {
	return map[string]operation{
		"GET /autoscalers":              {id: "AutoscalerList", summary: "List services with an autoscaling policy", out: []autoscale.Status{}},
		"GET /autoscalers/{id}":         {id: "AutoscalerInspect", summary: "Inspect the autoscaler of a service", out: autoscale.Status{}},
		"POST /autoscalers/{id}":        {id: "AutoscalerSet", summary: "Replace the policy of a service", in: autoscale.Policy{}},
		"DELETE /autoscalers/{id}":      {id: "AutoscalerDelete", summary: "Remove the policy of a service"},
		"POST /autoscalers/{id}/pause":  {id: "AutoscalerPause", summary: "Pause autoscaling"},
		"POST /autoscalers/{id}/resume": {id: "AutoscalerResume", summary: "Resume autoscaling"},
		"GET /autoscalers/{id}/history": {id: "AutoscalerHistory", summary: "List scaling decisions, newest first", out: []autoscale.Decision{}},
	}
}
