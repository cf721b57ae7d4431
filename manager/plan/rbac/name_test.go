package rbac_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/autoscale"
	"shoal/api/gitspec"
	"shoal/api/ingress"
	"shoal/api/jobspec"
	"shoal/api/netpolicy"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/controller/referent"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// referenceCase has a setting that refers to the name "sso_x", at a path of the stored schema.
type referenceCase struct {
	path string
	kind state.Kind
	user state.Object
}

func referenceCases() []referenceCase {
	const name = "sso_x"
	wiki := func(settings api.Settings) state.Object {
		s, _ := statetest.Service("wiki_web", 1, statetest.InStack("wiki"))
		s.SetSettings(settings)
		s.NetworkPolicy = settings.NetworkPolicy
		return s
	}
	cluster := func(s ingress.Settings) state.Object { return &state.Cluster{FeatureLevel: state.Level, Routing: s} }
	repository := func(r volumespec.Repository) state.Object {
		stored := &state.BackupRepository{}
		stored.Spec.Name = "offsite"
		stored.Spec.Repository = r
		return stored
	}
	disk := &state.Disk{LocationID: "d"}
	disk.Parameters.Secret = name
	var ingressPolicy, egressPolicy netpolicy.Policy
	ingressPolicy.Ingress.Allow = []netpolicy.Rule{{Service: name}}
	egressPolicy.Egress = ingressPolicy.Ingress
	signal := &autoscale.Policy{Max: 2, External: make([]autoscale.External, 1)}
	signal.External[0].Secret = name
	webhook := &autoscale.Policy{Max: 2}
	webhook.Webhook.Secret = name
	cases := []referenceCase{
		{"cluster Routing.DNS.Secret", state.KindSecret, cluster(ingress.Settings{DNS: ingress.DNSSettings{Secret: name}})},
		{"volumeclass Spec.Fence", state.KindService, &state.VolumeClass{Spec: volumespec.Class{Name: "c", Fence: "run:SSO_x"}}},
		{"volumeclass Spec.Secret", state.KindSecret, &state.VolumeClass{Spec: volumespec.Class{Name: "c", Secret: name}}},
		{"disk Parameters.Secret", state.KindSecret, disk},
		{"backuprepository Spec.PasswordSecret", state.KindSecret, repository(volumespec.Repository{PasswordSecret: name})},
		{"backuprepository Spec.CredentialsSecret", state.KindSecret, repository(volumespec.Repository{CredentialsSecret: name})},
		{"gitsource Spec.Secret", state.KindSecret, &state.GitSource{Spec: gitspec.Spec{Stack: "wiki", Secret: name}}},
		{"gitsource Spec.RegistrySecret", state.KindSecret, &state.GitSource{Spec: gitspec.Spec{Stack: "wiki", RegistrySecret: name}}},
		{"service DependsOn.Service", state.KindService, wiki(api.Settings{DependsOn: []api.Dependency{{Service: name}}})},
		{"service Job.After", state.KindService, wiki(api.Settings{Job: &jobspec.Policy{After: []string{name}}})},
		{"service NetworkPolicy.Ingress.Allow.Service", state.KindService, wiki(api.Settings{NetworkPolicy: &ingressPolicy})},
		{"service NetworkPolicy.Egress.Allow.Service", state.KindService, wiki(api.Settings{NetworkPolicy: &egressPolicy})},
		{"service Autoscale.External.Secret", state.KindSecret, wiki(api.Settings{Autoscale: signal})},
		{"service Autoscale.Webhook.Secret", state.KindSecret, wiki(api.Settings{Autoscale: webhook})},
	}
	addRoute := func(option string, kind state.Kind, r ingress.Route) {
		shared := []ingress.SharedOptions{{Name: "login", Options: r}}
		labeled, _ := statetest.Service("wiki_web", 1, statetest.InStack("wiki"))
		labeled.ActiveRoutes = []ingress.Route{r}
		cases = append(cases,
			referenceCase{"cluster Routing.Shared.Options." + option, kind, cluster(ingress.Settings{Shared: shared})},
			referenceCase{"service RouteOptions.Options." + option, kind, wiki(api.Settings{RouteOptions: shared})},
			referenceCase{"service Routes." + option, kind, wiki(api.Settings{Routes: []ingress.Route{r}})},
			referenceCase{"service ActiveRoutes." + option, kind, labeled})
	}
	addRoute("ForwardAuth.Service", state.KindService, ingress.Route{ForwardAuth: ingress.AuthService{Service: name}})
	addRoute("TLSSecret", state.KindSecret, ingress.Route{TLSSecret: name})
	addRoute("KeySecret", state.KindSecret, ingress.Route{KeySecret: name})
	addRoute("BasicAuth", state.KindSecret, ingress.Route{BasicAuth: name})
	addRoute("ClientCA", state.KindSecret, ingress.Route{ClientCA: name})
	addRoute("ErrorPages.Config", state.KindConfig, ingress.Route{ErrorPages: []ingress.ErrorPage{{Config: name}}})
	return cases
}

func objectOf(kind state.Kind, stack string) state.Object {
	named := swarm.Annotations{Name: "sso_x", Labels: map[string]string{stackspec.Label: stack}}
	if kind != state.KindService {
		return query.ValueKind(kind).Object(&query.Value{ID: "x", Number: 1, Spec: swarm.SecretSpec{Annotations: named}})
	}
	s, _ := statetest.Service("x", 1, func(s *swarm.ServiceSpec) { s.Annotations = named })
	return s
}

func TestAReferencedNameStaysWithItsOwner(t *testing.T) {
	for _, c := range referenceCases() {
		store := statetest.New(&state.Cluster{FeatureLevel: state.Level})
		check := func(when, want string) {
			store.Apply(referent.Plan(store.View())...)
			allowed := slices.DeleteFunc([]string{"shop", "sso", "auth"}, func(stack string) bool {
				rights := &access.Rights{Role: access.Deployer, Stacks: []string{stack}}
				return rbac.Admit(store.View(), rights, []state.Change{state.Put(objectOf(c.kind, stack))}) != nil
			})
			if strings.Join(allowed, " ") != want {
				t.Errorf("%s, %s: %v may have the name, want %s", c.path, when, allowed, want)
			}
		}
		check("without the setting", "shop sso auth")
		store.Put(c.user)
		check("before there is an object", "sso")
		store.Put(objectOf(c.kind, "auth"))
		check("with an object", "auth")
		store.Apply(state.Delete(c.kind, "x"))
		check("after its removal", "auth")
		if user, canRollBack := c.user.(*state.Service); canRollBack {
			store.Put(&state.Service{Service: user.Service})
			check("after the setting has changed", "auth")
			store.Apply(state.Delete(state.KindService, user.ID))
			check("without its user", "shop sso auth")
		}
	}
}

// harmless matches the stored names that give whoever takes them no control.
var harmless = regexp.MustCompile(strings.Join([]string{
	`^(audit|revision|stackrevision|keptinputs|releasecontent|release|failure|failurecount|scalingdecision|task|node|volume) |Previous|LastFailover`, // records
	`(Unserved|Change)\.Service$`, // records of who has written to a volume
	`ContainerSpec\.`,             // containers use IDs
	`Plugin$`,                     // only admins run drivers
	`^gitsource ServiceName`,      // only a service with the source's label counts
	`^(destination|provider) `,    // these are values, not names
	`^(volumeoperation Repository|certificate Challenge)\.`, // copies of a setting, for one operation
	`^(clone Pending|rehearsal Request|rehearsal Status)\.`, // requests, which are admitted as any other, and a record
	`Affinity\.`, // placement, which any deployer can affect
}, "|"))

func TestEveryStoredReferenceHasACase(t *testing.T) {
	files, _ := filepath.Glob("../../../raftstore/state/testdata/schema/level*.txt")
	reference := regexp.MustCompile(`(?m)^(\w+ \S*(?:Secret|Service|Config|Plugin|Fence|After|BasicAuth|ClientCA)(?:s|Name)?) (?:\[\])?string`)
	untested := map[string]bool{}
	for _, name := range files {
		schema, _ := os.ReadFile(name)
		for _, match := range reference.FindAllStringSubmatch(string(schema), -1) {
			untested[match[1]] = !harmless.MatchString(match[1])
		}
	}
	for _, c := range referenceCases() {
		if !untested[c.path] {
			t.Errorf("%s is not in the schema", c.path)
		}
		delete(untested, c.path)
	}
	for path, needsCase := range untested {
		if needsCase {
			t.Errorf("%s may refer to a name: add it to package reference and to referenceCases", path)
		}
	}
}

func TestFencesAndCredentialsOutsideStacksBelongToAdmins(t *testing.T) {
	class := &state.VolumeClass{Spec: volumespec.Class{Name: "c", Fence: "run:sso_x", Secret: "sso_x"}}
	fence := objectOf(state.KindService, "")
	secret := objectOf(state.KindSecret, "")
	v := statetest.New(&state.Cluster{FeatureLevel: state.Level}, class, fence, secret).View()
	reader, _ := statetest.Service("reader", 1)
	reader.Spec.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: "x"}}
	for _, o := range []state.Object{fence, secret, reader} {
		if err := rbac.Admit(v, &access.Rights{Role: access.Deployer}, []state.Change{state.Put(o)}); !strings.Contains(fmt.Sprint(err), "belongs to the admins") {
			t.Errorf("%s %s: %v", o.Kind(), o.Key(), err)
		}
	}
	if err := rbac.Admit(v, &access.Rights{Role: access.Deployer, Grants: []access.Grant{"secret:sso_x"}}, []state.Change{state.Put(reader)}); err != nil {
		t.Errorf("with a grant: %v", err)
	}
}
