package engineproxy

import (
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/docker/docker/api/types/filters"

	"shoal/worker/executor"
)

const taskFilter = "is-task"

// listContainers applies the is-task filter, for which the engine knows only Swarm's tasks.
func (v containerView) listContainers(r *http.Request) (*http.Response, error) {
	query := r.URL.Query()
	args, parseErr := filters.FromJSON(query.Get("filters"))
	isTask, err := args.GetBoolOrDefault(taskFilter, false)
	if parseErr != nil || err != nil || !args.Contains(taskFilter) {
		return v.engine.transport.RoundTrip(r) // the engine reports invalid filters
	}
	if isTask {
		for _, value := range args.Get(taskFilter) {
			args.Del(taskFilter, value)
		}
		text, _ := filters.ToJSON(args) // maps of strings always encode
		query.Set("filters", text)
	}
	// A limit counts the matches, and includes stopped containers.
	limit, err := strconv.Atoi(query.Get("limit"))
	if err == nil && limit > 0 {
		query.Del("limit")
		query.Set("all", "1")
	}
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	response, err := v.engine.transport.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	if err := rewriteBody(response, func(body []byte) ([]byte, error) { return selectContainers(body, isTask, limit) }); err != nil {
		return nil, err
	}
	return response, nil
}

func selectContainers(body []byte, isTask bool, limit int) ([]byte, error) {
	var list []json.RawMessage
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, err
	}
	selected := []json.RawMessage{}
	for _, raw := range list {
		var c struct{ Labels map[string]string }
		if err := json.Unmarshal(raw, &c); err != nil {
			return nil, err
		}
		if (c.Labels[executor.TaskLabel] != "") == isTask && (limit <= 0 || len(selected) < limit) {
			selected = append(selected, raw)
		}
	}
	return json.Marshal(selected)
}
