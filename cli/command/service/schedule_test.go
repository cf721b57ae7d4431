package service

import (
	"testing"

	"shoal/api"
	"shoal/api/jobspec"
)

func TestScheduleFlagReplacesTheLabel(t *testing.T) {
	for _, tc := range []struct {
		schedule string
		add      []string
		want     string
	}{
		{"", nil, "@daily"},
		{"@hourly", nil, ""},
		{"none", nil, ""},
		{"none", []string{jobspec.Label + "=@weekly"}, "@weekly"},
		{"@hourly", []string{jobspec.Label + "=@hourly"}, "@hourly"},
	} {
		u := &updateFlags{serviceFlags: newServiceFlags(true)}
		u.labels.add = tc.add
		if tc.schedule != "" {
			if err := u.Find("schedule").Set(tc.schedule); err != nil {
				t.Fatal(err)
			}
		}
		spec := api.ServiceSpec{ServiceSpec: newSpec()}
		spec.Labels = map[string]string{jobspec.Label: "@daily", "team": "a"}
		if _, err := change(t.Context(), nil, nil, u, &spec); err != nil || spec.Labels[jobspec.Label] != tc.want || spec.Labels["team"] != "a" {
			t.Errorf("%+v: labels %v, error %v", tc, spec.Labels, err)
		}
	}
}
