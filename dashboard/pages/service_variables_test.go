package pages

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/cli/workflow/prepare"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const blogFile = `services:
  web:
    image: web:1
    environment: {TITLE: '${TITLE:-Untitled}', DSN: 'db/${WORD}', MODE: prod}
    deploy: {replicas: '${REPLICAS:-1}'}
  db:
    image: db:1
    environment: {WORD: '${WORD}', MODE: '${MODE:-fast}'}
  cache:
    image: cache:1
`

// blog is a stack with stored inputs, and its checkout.
type blog struct {
	*cluster
	dir string
}

func newBlog(t *testing.T) blog {
	finalized := &state.Cluster{FeatureLevel: state.Level}
	finalized.ID = "cluster"
	b := blog{newCluster(t, statetest.New(statetest.Node("n1"), finalized)), t.TempDir()}
	for name, content := range map[string]string{"compose.yaml": blogFile, ".env": "WORD=old-word\nTITLE=old-title"} {
		if err := os.WriteFile(filepath.Join(b.dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b.deploy(func(*stackspec.Deploy) {})
	return b
}

// deploy does what "shoal deploy" does in the checkout.
func (b blog) deploy(change func(*stackspec.Deploy)) {
	b.Helper()
	stored, err := b.session.Client.StackInputs(b.Context(), "blog")
	if err != nil {
		b.Fatal(err)
	}
	p, err := compose.Load(b.Context(), compose.Options{Stack: "blog", Files: []string{filepath.Join(b.dir, "compose.yaml")}, Stored: stored.Inputs})
	if err != nil {
		b.Fatal(err)
	}
	request := stackspec.Deploy{Spec: p.Spec}
	prepare.AddInputs(&request, p)
	change(&request)
	if _, err := b.session.Client.DeployStack(b.Context(), "blog", request); err != nil {
		b.Fatal(err)
	}
}

func (b blog) expectEnv(service, want string) {
	b.Helper()
	if got := strings.Join(b.store.View().ServiceByName(service).Spec.TaskTemplate.ContainerSpec.Env, " "); got != want {
		b.Errorf("%s has %q, want %q", service, got, want)
	}
}

func TestAnEditOfStoredVariablesOutlastsTheNextDeploy(t *testing.T) {
	b := newBlog(t)
	b.get("/services/blog_db/variables").expect(http.StatusOK, `data-stack="blog"`)
	form := url.Values{"set": {"WORD=new-word"}, "unset": {"TITLE"}}
	b.post("/services/blog_db/edit", form).
		expect(http.StatusOK, `name="version" value="1"`, "service blog_db: environment.WORD.", "service blog_web: environment.DSN, environment.TITLE.").
		without("-word", "old-title", "Untitled", "blog_cache", "overwrites")
	b.expectEnv("blog_db", "MODE=fast WORD=old-word")

	form.Set("version", "1")
	b.post("/services/blog_db/edit", form).expect(http.StatusOK, "Deploying revision 2 of blog")
	revision := b.store.View().StackRevision("blog", 2)
	if !revision.FromStoredFiles || revision.Message != "change of TITLE, WORD" || !b.store.View().Stack("blog").Atomic {
		t.Errorf("the revision is %+v", revision)
	}
	b.deploy(func(*stackspec.Deploy) {})
	b.expectEnv("blog_db", "MODE=fast WORD=new-word")
	b.expectEnv("blog_web", "DSN=db/new-word MODE=prod TITLE=Untitled")

	stale := url.Values{"set": {"WORD=third-word"}, "version": {"1"}}
	b.post("/services/blog_db/edit", stale).expect(http.StatusOK, "nothing was applied", `name="version" value="2"`)
	b.expectEnv("blog_db", "MODE=fast WORD=new-word")
	b.post("/services/blog_cache/edit", url.Values{"set": {"MODE=slow"}}).expect(http.StatusOK, "Service blog_cache does not change", "service blog_db")
}

func TestAnEditOfStoredVariablesSaysWhatToDoInstead(t *testing.T) {
	b := newBlog(t)
	before := b.store.Updates()
	for _, tt := range []struct {
		form url.Values
		want string
	}{
		{url.Values{"set": {"NEW=hunter2"}}, "NEW: ${NEW:-}"},
		{url.Values{"set": {"DSN=hunter2"}}, "gets its value from WORD"},
		{url.Values{"unset": {"DSN"}}, "gets its value from WORD"},
		{url.Values{"set": {"MODE=hunter2"}}, "MODE: ${MODE:-VALUE}"},
		{url.Values{"unset": {"NEW"}}, "has no variable NEW"},
		{url.Values{"unset": {"WORD"}}, "WORD is not set"},
		{url.Values{"unset": {"WORD=hunter2"}}, "Invalid variable name"},
		{url.Values{"set": {"REPLICAS=hunter2"}}, "is not a number"},
		{url.Values{"set": {"WORD=hunter2"}, "image": {"web:2"}}, "apply the variables first"},
		{url.Values{"set": {"WORD=hunter2"}, "memory": {"1G"}}, "apply the variables first"},
	} {
		tt.form.Set("version", "1")
		b.post("/services/blog_web/edit", tt.form).expect(http.StatusBadRequest, tt.want).without("hunter2")
	}
	if b.store.Updates() != before {
		t.Error("the state has changed")
	}
}

func TestAnEditOfAnImageUpdatesOnlyTheService(t *testing.T) {
	b := newBlog(t)
	form := url.Values{"image": {"web:2"}}
	b.post("/services/blog_web/edit", form).expect(http.StatusOK, "overwrites")
	form.Set("version", b.store.View().ServiceByName("blog_web").Version.String())
	b.post("/services/blog_web/edit", form).expect(http.StatusOK, "Updating blog_web")
	b.post("/services/blog_web/edit", url.Values{"set": {"TITLE=a"}}).expect(http.StatusBadRequest, "blog_web was changed outside a deploy")
}

func TestAServiceThatNoStoredFileDefinesIsEditedAlone(t *testing.T) {
	for name, change := range map[string]func(*stackspec.Deploy){
		"needs a checkout": func(d *stackspec.Deploy) { d.Inputs.NeedsCheckout = true },
		"not in the files": func(d *stackspec.Deploy) { d.Inputs.Services = []string{"blog_db"} },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBlog(t)
			b.deploy(change)
			b.get("/services/blog_web/variables").expect(http.StatusOK).without("data-stack")
			b.post("/services/blog_web/edit", url.Values{"set": {"NEW=1"}}).expect(http.StatusOK, "overwrites")
		})
	}
}

func TestAViewerReadsNoStoredInputs(t *testing.T) {
	b := newBlog(t)
	b.setRights(access.Rights{Role: access.Viewer})
	b.get("/services/blog_web/variables").expect(http.StatusOK).without("data-stack")
}

func TestAStoppedStackGetsNoNewVariables(t *testing.T) {
	b := newBlog(t)
	converged := *b.store.View().Stack("blog")
	converged.Phase = stackspec.Deployed
	b.store.Put(&converged)
	b.post("/stacks/blog/stop", url.Values{"confirm": {"blog"}}).expect(http.StatusOK)
	b.post("/services/blog_web/edit", url.Values{"set": {"TITLE=a"}}).expect(http.StatusBadRequest, "stopped")
}
