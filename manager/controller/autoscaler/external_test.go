package autoscaler

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/api/autoscale"
	"shoal/internal/net/outbound"
	"shoal/raftstore/state"
)

func outcome(x float64, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(x)
}

func TestJSONValue(t *testing.T) {
	for _, c := range []struct{ body, path, want string }{
		{"\ufeff 42\r\n", "", "42"},
		{`{"a":{"b":[1,"2.5"]}}`, "a.b.1", "2.5"},
		{`{"a":{"b":[1,2e3]}}`, "$.a.b[1]", "2000"},
		{`{"jobs.waiting":{"n":7}}`, ".jobs.waiting.n", "7"},
		{`{"a":1}`, "", "the response is not a number; select one with field=PATH"},
		{`{"a":1}`, "a.b", "the response has no field a.b"},
		{`[1]`, "1", "the response has no field 1"},
		{`{"a":null}`, "a", "the value is not a finite number"},
		{`{"a":"NaN"}`, "a", "the value is not a finite number"},
		{`-1`, "", "the value is negative"},
		{`<html>`, "a", "the response is not JSON"},
		{``, "", "the response is not JSON"},
	} {
		if got := outcome(jsonValue([]byte(c.body), c.path)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestPrometheusValue(t *testing.T) {
	const one = `{"metric":{},"value":[1.5,"12"]}`
	for want, r := range map[string]response{
		"12":                  {200, []byte(`{"data":{"resultType":"vector","result":[` + one + `]}}`)},
		"3":                   {200, []byte(`{"data":{"resultType":"scalar","result":[1.5,"3"]}}`)},
		"returned no series":  {200, []byte(`{"data":{"resultType":"vector","result":[]}}`)},
		"returned 2 series":   {200, []byte(`{"data":{"resultType":"vector","result":[` + one + "," + one + `]}}`)},
		"an instant vector":   {200, []byte(`{"data":{"resultType":"matrix","result":[]}}`)},
		"incomplete: down":    {200, []byte(`{"warnings":["down"],"data":{"resultType":"scalar","result":[1.5,"3"]}}`)},
		"parse error":         {400, []byte(`{"status":"error","error":"1:4: parse error"}`)},
		"502 Bad Gateway":     {502, []byte(`<html>`)},
		"not from a Promethe": {200, []byte(`<html>`)},
	} {
		if got := outcome(prometheusValue(r)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestFetch(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); {
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/", http.StatusFound)
		case r.URL.Path == "/large":
			fmt.Fprint(w, strings.Repeat(" ", maxResponse), 1)
		case r.URL.Path == "/broken":
			panic(http.ErrAbortHandler)
		case user+" "+password == "u p" || r.Header.Get("Authorization") == "Bearer t":
			fmt.Fprint(w, 7)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	client := outbound.NewClient(nil)
	defer client.CloseIdleConnections()
	for _, c := range []struct{ path, secret, want string }{
		{"/", "u:p\n", "7"},
		{"/", "t", "7"},
		{"/", "wrong", "401 Unauthorized"},
		{"/", "hunter2\nX", "invalid header"},
		{"/moved", "t", "302 Found"},
		{"/large", "t", "larger than 1 MiB"},
		{"/broken?token=hunter2", "t", "EOF"},
	} {
		secret := &state.Secret{}
		secret.Spec.Data = []byte(c.secret)
		e := autoscale.External{Kind: autoscale.HTTP, URL: server.URL + c.path, Secret: "s"}
		if got := outcome(fetch(t.Context(), client, e, secret)); !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestNaNIsNoLoadForATarget(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"data":{"resultType":"vector","result":[{"value":[1.5,"NaN"]}]}}`)
	}))
	defer server.Close()
	for target, want := range map[float64]string{1: "0", 0: errNaN.Error()} {
		e := autoscale.External{Kind: autoscale.Prometheus, URL: server.URL, Target: target}
		if got := outcome(fetch(t.Context(), server.Client(), e, nil)); got != want {
			t.Errorf("target %v: got %s", target, got)
		}
	}
}
