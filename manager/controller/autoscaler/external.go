package autoscaler

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"shoal/api/autoscale"
	"shoal/internal/text/plain"
	"shoal/internal/text/textfile"
	"shoal/raftstore/state"
)

var errNaN = errors.New("the value is not a finite number")

// fetch reads an external signal.
func fetch(ctx context.Context, client *http.Client, e autoscale.External, secret *state.Secret) (float64, error) {
	if e.Kind == autoscale.Prometheus {
		e.URL = queryURL(e.URL, e.Query)
	}
	r, err := send(ctx, client, e.Endpoint, secret, nil)
	switch {
	case err != nil:
		return 0, err
	case e.Kind == autoscale.Prometheus:
		x, err := prometheusValue(r)
		if errors.Is(err, errNaN) && e.Target > 0 {
			return 0, nil // a quantile or a mean of no requests
		}
		return x, err
	case r.err() != nil:
		return 0, r.err()
	}
	return jsonValue(r.body, e.Field)
}

// queryURL returns the instant query endpoint below a valid base URL.
func queryURL(base, query string) string {
	const path = "/api/v1/query"
	u, err := url.Parse(base)
	if err != nil {
		return base
	}
	u.Path = strings.TrimSuffix(strings.TrimSuffix(u.Path, "/"), path) + path
	params := u.Query()
	params.Set("query", query)
	u.RawQuery = params.Encode()
	return u.String()
}

// prometheusValue reads a scalar or a vector with one series. An empty result is an
// error and not zero, because an exporter that is down must not shrink a service.
func prometheusValue(r response) (float64, error) {
	var reply struct {
		Error    string
		Warnings []string
		Data     struct {
			ResultType string
			Result     json.RawMessage
		}
	}
	if err := json.Unmarshal(r.body, &reply); err != nil {
		return 0, cmp.Or(r.err(), errors.New("the response is not from a Prometheus API"))
	}
	switch {
	case reply.Error != "":
		return 0, errors.New(plain.Cut(reply.Error, 200))
	case r.err() != nil:
		return 0, r.err()
	case len(reply.Warnings) > 0:
		return 0, errors.New("the result may be incomplete: " + plain.Cut(reply.Warnings[0], 200))
	case reply.Data.ResultType == "scalar":
		return jsonValue(reply.Data.Result, "1")
	}
	var series []json.RawMessage
	switch err := json.Unmarshal(reply.Data.Result, &series); {
	case err != nil || reply.Data.ResultType != "vector":
		return 0, errors.New("the query must return a scalar or an instant vector")
	case len(series) == 0:
		return 0, errors.New(`the query returned no series; append "or vector(0)" if that means zero`)
	case len(series) > 1:
		return 0, fmt.Errorf("the query returned %d series; aggregate them, for example with sum()", len(series))
	}
	return jsonValue(series[0], "value.1")
}

// jsonValue returns the number at a path such as "queues.0.length" or "$.queues[0].length".
func jsonValue(body []byte, path string) (float64, error) {
	doc := json.RawMessage(bytes.TrimSpace(textfile.Decode(body)))
	if !json.Valid(doc) {
		return 0, errors.New("the response is not JSON")
	}
	rest := strings.NewReplacer("[", ".", "]", "").Replace(strings.TrimPrefix(path, "$"))
	for rest = strings.TrimPrefix(rest, "."); rest != ""; {
		if doc, rest = member(doc, rest); doc == nil {
			return 0, fmt.Errorf("the response has no field %s", plain.Cut(path, 80))
		}
	}
	x, err := strconv.ParseFloat(strings.Trim(string(doc), `"`), 64)
	switch {
	case err != nil && path == "":
		return 0, errors.New("the response is not a number; select one with field=PATH")
	case math.IsNaN(x):
		return 0, errNaN
	case err != nil || math.IsInf(x, 0):
		return 0, errors.New("the value is not a finite number")
	case x < 0:
		return 0, errors.New("the value is negative")
	}
	return x, nil
}

// member follows the first step of a path. A key may itself contain dots.
func member(doc json.RawMessage, path string) (value json.RawMessage, rest string) {
	var list []json.RawMessage
	if json.Unmarshal(doc, &list) == nil {
		step, rest, _ := strings.Cut(path, ".")
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(list) {
			return list[i], rest
		}
		return nil, ""
	}
	var object map[string]json.RawMessage
	if json.Unmarshal(doc, &object) != nil {
		return nil, ""
	}
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
		if value, ok := object[path[:end]]; ok {
			return value, strings.TrimPrefix(path[end:], ".")
		}
	}
	return nil, ""
}
