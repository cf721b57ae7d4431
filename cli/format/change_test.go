package format

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

func TestMaskerText(t *testing.T) {
	mask := specdiff.NewMasker(appspec.Content{
		Sensitive: []string{"a<b>&c d", "x9", ""},
		Spec:      stackspec.Spec{Secrets: []swarm.SecretSpec{{Data: []byte("from-a-secret\n")}}},
	})
	for text, want := range map[string]string{
		`{"k":"a\u003cb\u003e\u0026c d"}`: `{"k":"(hidden)"}`,
		"/a%3Cb%3E&c%20d/":                "/(hidden)/",
		"requirepass x9":                  "requirepass (hidden)",
		"x9 x9 x9":                        "(hidden) (hidden) (hidden)",
		"0x99 is unrelated":               "0x99 is unrelated",
		"got from-a-secret.":              "got (hidden).",
	} {
		if got := mask.Text(text); got != want {
			t.Errorf("Text(%q) = %q, want %q", text, got, want)
		}
	}
}

func serviceWithEnv(name string, replicas uint64, env ...string) stackspec.Service {
	var s stackspec.Service
	s.Name, s.Mode.Replicated = name, &swarm.ReplicatedService{Replicas: &replicas}
	s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "web:1", Env: env}
	return s
}

func contentWithPassword(version, password string) appspec.Content {
	return appspec.Content{
		Chart: appspec.Chart{Name: "shop", Version: version, Digest: version}, Sensitive: []string{password},
		Computed: "login: '" + password + "'\napi:\n  token: 1" + version + "7\nsize: " + version + "\n",
		Spec: stackspec.Spec{
			Services: []stackspec.Service{serviceWithEnv("shop_web", 1, "DB=db://u:"+password+"@db/shop", "SAME=1")},
			Secrets:  []swarm.SecretSpec{{Name: "shop_password", Data: []byte(password)}},
			Configs:  []swarm.ConfigSpec{{Name: "shop_conf", Data: []byte("port 1\nlogin " + password + "\n")}},
		},
		Hooks: []appspec.Hook{{Events: []appspec.Event{appspec.PreUpgrade}, Service: serviceWithEnv("shop_migrate", 1, "TO="+version)}},
	}
}

func expectChanges(t *testing.T, changes []specdiff.Change, want string) {
	t.Helper()
	var got strings.Builder
	WriteChanges(&got, "Changes", changes)
	if got.String() != "Changes:"+want {
		t.Errorf("got:\n%s\nwant:\nChanges:%s", &got, want)
	}
}

// The new password is too short for appspec.Mask.
func TestCompareHidesOldAndNewValues(t *testing.T) {
	from, to := contentWithPassword("1", "old@pa/ssword"), contentWithPassword("2", "zq")
	mask := specdiff.NewMasker(from, to)
	mask.ShowsValues = true
	expectChanges(t, mask.Compare(from, to), `
  changed   service shop_web
            ~ environment: DB=db://u:(hidden)@db/shop -> DB=db://u:(hidden)@db/shop
  changed   config shop_conf
            ~ Data: login (hidden) -> login (hidden)
  changed   secret shop_password
            ~ Data: (hidden) -> (hidden)
  changed   hook shop_migrate
            ~ environment: TO=1 -> TO=2
  changed   chart
            ~ Version: 1 -> 2
  changed   values
            ~ api.token: (hidden) -> (hidden)
            ~ login: (hidden) -> (hidden)
            ~ size: 1 -> 2
`)
}

func TestAValueOfAChartIsHiddenWithTheFieldThatHasIt(t *testing.T) {
	content := func(word string) appspec.Content {
		service := serviceWithEnv("shop_web", 1, "SK=use-"+word)
		return appspec.Content{Computed: "{sk: " + word + ", zone: eu-" + word[6:] + "}", Spec: stackspec.Spec{Services: []stackspec.Service{service}}}
	}
	expectChanges(t, specdiff.Masker{}.Compare(content("hunter2"), content("hunter3")), `
  changed   service shop_web
            ~ environment: SK=(hidden) -> SK=(hidden) (changed)
  changed   values
            ~ sk: (hidden) -> (hidden)
            ~ zone: eu-2 -> eu-3
`)
}

func TestCompareNoticesOrderButNotEmptyFields(t *testing.T) {
	from, to := contentWithPassword("1", "password"), contentWithPassword("1", "password")
	to.Hooks[0].Service.Labels = map[string]string{}
	expectChanges(t, specdiff.Masker{}.Compare(from, to), " none\n")
	from.Hooks[0].Service.TaskTemplate.ContainerSpec.Args = []string{"cp", "a", "b"}
	to.Hooks[0].Service.TaskTemplate.ContainerSpec.Args = []string{"cp", "b", "a"}
	expectChanges(t, specdiff.Masker{ShowsValues: true}.Compare(from, to), "\n  changed   hook shop_migrate\n            ~ command: cp a b -> cp b a\n")
}

func TestDriftIsFromDeployedToLive(t *testing.T) {
	deployed, live := serviceWithEnv("shop_web", 2, "A=1", "B=1"), serviceWithEnv("shop_web", 5, "B=2", "C=3")
	expectChanges(t, specdiff.Masker{ShowsValues: true}.Drift(stackspec.Plan{Actions: []stackspec.Action{
		{Kind: "service", Name: "shop_cache", Action: stackspec.Keep},
		{Kind: "service", Name: "shop_db", Action: stackspec.Create, New: &deployed},
		{Kind: "service", Name: "shop_debug", Action: stackspec.Remove, Old: &live},
		{Kind: "service", Name: "shop_web", Action: stackspec.Recreate, Old: &live, New: &deployed},
		{Kind: "secret", Name: "shop_password", Action: stackspec.Recreate},
	}}), `
  removed   service shop_db
  added     service shop_debug
  changed   service shop_web
            ~ deploy.replicas: 2 -> 5
            - environment: A=1
            ~ environment: B=1 -> B=2
            + environment: C=3
  rotated   secret shop_password
`)
}
