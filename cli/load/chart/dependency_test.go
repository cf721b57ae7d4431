package chart_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"shoal/api/appspec"
	"shoal/cli/load/chart"
)

// withSubchart returns a chart with the dependency pg, whose only template is given.
func withSubchart(dependencies, template string, more files) files {
	all := files{"Chart.yaml": metadata("app", dependencies), "charts/pg/Chart.yaml": metadata("pg", ""), "charts/pg/templates/a.yaml": template}
	maps.Copy(all, more)
	return all
}

const twoAliases = "{name: pg, version: ^1, alias: a}, {name: pg, version: ^1, alias: b}"

func stored(c *appspec.Content) appspec.Lookup {
	l := appspec.Lookup{Secrets: map[string][]byte{}, Configs: map[string][]byte{}}
	for _, s := range c.Spec.Secrets {
		l.Secrets[s.Name] = s.Data
	}
	for _, s := range c.Spec.Configs {
		l.Configs[s.Name] = s.Data
	}
	return l
}

func networksOf(t *testing.T, c *appspec.Content, key string) (all []string) {
	t.Helper()
	for _, n := range service(t, c, key).TaskTemplate.Networks {
		all = append(all, fmt.Sprint(n.Target, n.Aliases))
	}
	return all
}

func TestAliases(t *testing.T) {
	c := render(t, withSubchart(twoAliases, `
x-files: &files {secrets: [password, shared], configs: [{source: conf}]}
services:
  pg: {<<: *files, image: pg, volumes: [data:/data, {type: volume, source: {{ .Chart.Name }}_wal, target: /wal}], networks: [back]}
  pool: {<<: *files, image: pool, depends_on: [pg, web], networks: [back, default, proxy]}
  {{ .Chart.Name }}-stats: {image: stats}
volumes: {data: {}, {{ .Chart.Name }}_wal: {}}
networks: {back: {}, proxy: {external: true}, default: {attachable: true}}
secrets: {password: {content: x}, shared: {external: true}}
configs: {conf: {content: x}}
`, files{"templates/a.yaml": "services: {web: {image: web}, ui: {image: web, depends_on: {b: {condition: service_healthy}}}}"}), set())
	for _, alias := range []string{"a", "b"} {
		prefix := "r_" + alias
		pg := service(t, c, alias).TaskTemplate.ContainerSpec
		equal(t, "volumes", []string{pg.Mounts[0].Source, pg.Mounts[1].Source}, []string{prefix + "-data", prefix + "_wal"})
		equal(t, "files",
			[]string{pg.Secrets[0].SecretName, pg.Secrets[0].File.Name, pg.Secrets[1].SecretName, pg.Secrets[1].File.Name, pg.Configs[0].ConfigName, pg.Configs[0].File.Name},
			[]string{prefix + "-password", "password", "shared", "shared", prefix + "-conf", "conf"})
		on := service(t, c, alias+"-pool").DependsOn
		equal(t, "dependencies", []string{on[0].Service, on[1].Service}, []string{prefix, "r_web"})
		equal(t, "networks of pg", networksOf(t, c, alias), []string{prefix + "-back[pg " + alias + "]"})
		pool := alias + "-pool]"
		equal(t, "networks of pool", networksOf(t, c, alias+"-pool"),
			[]string{"proxy[" + pool, "r_0-" + alias + "_private[pool " + pool, prefix + "-back[pool " + pool, "r_default[" + pool})
		equal(t, "networks of stats", networksOf(t, c, alias+"-stats"), []string{"r_0-" + alias + "_private[" + alias + "-stats]", "r_default[" + alias + "-stats]"})
	}
}

func TestNestedAliases(t *testing.T) {
	c := render(t, withSubchart(twoAliases, "services: {pg: {image: pg, depends_on: [log]}}", files{
		"charts/pg/Chart.yaml":                    metadata("pg", "{name: agent, version: ^1, alias: log}"),
		"charts/pg/charts/agent/Chart.yaml":       metadata("agent", ""),
		"charts/pg/charts/agent/templates/a.yaml": "services: {agent: {image: a, volumes: [data:/data]}}\nvolumes: {data: {}}",
	}), set())
	for _, alias := range []string{"a", "b"} {
		equal(t, "dependency", service(t, c, alias).DependsOn[0].Service, "r_"+alias+"-log")
		equal(t, "volume", service(t, c, alias+"-log").TaskTemplate.ContainerSpec.Mounts[0].Source, "r_"+alias+"-log-data")
	}
}

func TestBadDependencies(t *testing.T) {
	for want, all := range map[string]files{
		"app/templates/b.yaml: rendered line 1: services.web: also defined in app/charts/pg/templates/a.yaml: give one of the charts an alias": withSubchart(
			"", webService, files{"templates/b.yaml": webService}),
		"pg: the values of a subchart must be a mapping": withSubchart("", "", files{"values.yaml": "pg: x"}),
		"both become a":               withSubchart(twoAliases, "services: {pg: {image: a}, a: {image: a}}", nil),
		"volume data is also defined": withSubchart(twoAliases, webService+"volumes: {v: {name: data}}", nil),
		"redis ^1 is missing from charts/: add a matching version": withSubchart("{name: redis, version: ^1}", "", nil),
		"pg ^2 does not match version 1.0.0 in charts/":            withSubchart("{name: pg, version: ^2}", "", nil),
		"more than one chart named pg":                             withSubchart("", "", files{"charts/old/Chart.yaml": metadata("pg", "")}),
		"library chart, which cannot be installed":                 {"Chart.yaml": metadata("app", "") + "type: library"},
	} {
		_, err := tryRender(t, all, set())
		fails(t, err, want)
	}
}

func TestSubchartValues(t *testing.T) {
	c := load(t, write(t, withSubchart(
		"{name: pg, version: ^1, alias: a, condition: a.enabled, import-values: [data]}, {name: pg, alias: b, tags: [extra]}",
		"services: {pg: {image: {{ .Values.global.registry }}/{{ .Values.image }} }}",
		files{
			"values.yaml": "global: {registry: reg}\nb: {image: other}", "templates/a.yaml": webService, "templates/NOTES.txt": "{{ .Values.port }}",
			"charts/pg/values.yaml": "image: pg\nexports: {data: {port: 5432}}",
		})))
	for flags, want := range map[string][]string{
		"":                 {"5432", "reg/pg", "reg/other", "web"},
		"a.enabled=false":  {"", "reg/other", "web"},
		"tags.extra=false": {"5432", "reg/pg", "web"},
	} {
		o := set(flags)
		o.Release = "r"
		out, err := chart.Render(t.Context(), c, o)
		must(t, err)
		got := []string{out.Content.Notes}
		for _, s := range out.Content.Spec.Services {
			got = append(got, s.TaskTemplate.ContainerSpec.Image)
		}
		equal(t, flags, got, want)
	}
}

func TestLookupKeepsEachChartsPassword(t *testing.T) {
	for _, c := range []struct{ argument, name string }{
		{`"password"`, ""},
		{`"r_password"`, ""},
		{`"password"`, "name: {{ .Chart.Name }}.pw,"},
		{`(print .Chart.Name ".pw")`, "name: {{ .Chart.Name }}.pw,"},
	} {
		secret := `{{ $old := lookup "v1" "Secret" .Release.Namespace ` + c.argument + ` }}
secrets: {password: { ` + c.name + ` content: {{ if $old }}{{ b64dec $old.data.value | quote }}{{ else }}{{ randAlpha 20 | quote }}{{ end }} }}`
		// The parent's template is as deep as those of the subcharts, so that they run interleaved.
		parent := files{"templates/a.yaml": webService, "templates/x/y/secret.yaml": secret}
		first := stored(render(t, withSubchart("{name: pg, version: ^1, alias: a}", secret, parent), set()))
		second := stored(render(t, withSubchart(twoAliases, secret, parent), chart.RenderOptions{Lookup: first}))
		for name, data := range first.Secrets {
			equal(t, name, string(second.Secrets[name]), string(data))
		}
		var passwords []string
		for _, data := range second.Secrets {
			passwords = append(passwords, string(data))
		}
		slices.Sort(passwords)
		equal(t, "distinct passwords with "+c.argument, len(slices.Compact(passwords)), 3)
	}
}

func TestLookupResults(t *testing.T) {
	c := render(t, files{
		"templates/a.yaml": webService, "templates/NOTES.txt": `{{ lookup "v1" "Secret" "r" "s" }}
{{ lookup "v1" "ConfigMap" "r" "r_c" }}
{{ lookup "v1" "Secret" "other" "s" }}{{ lookup "v1" "Pod" "r" "s" }}{{ lookup "v1" "Secret" "r" "c" }}`,
	}, chart.RenderOptions{Lookup: appspec.Lookup{Secrets: map[string][]byte{"r_s": []byte("abc")}, Configs: map[string][]byte{"r_c": []byte("abc")}}})
	equal(t, "results", c.Notes, "map[data:map[value:YWJj] metadata:map[name:r_s]]\nmap[data:map[value:abc] metadata:map[name:r_c]]\nmap[]map[]map[]")
}

func TestAdviceForAMissingDependencyFollowsTheLock(t *testing.T) {
	for lock, want := range map[string]string{"": "build", "2.1.0": "build", "1.0.0": "update"} {
		more := files{"charts/old/Chart.yaml": "apiVersion: v2\nname: pg\nversion: 0.9.0\n"}
		if lock != "" {
			more["Chart.lock"] = "dependencies: [{name: pg, version: " + lock + "}]"
		}
		_, err := tryRender(t, withSubchart("{name: pg, version: ^2, repository: '@acme'}", "", more), set())
		fails(t, err, "version 0.9.0 or 1.0.0 in charts/: run 'shoal app dependency "+want+"'")
	}
}
