package checkout

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/stackspec"
)

const prepared = `git init -q -b main repo && cd repo && mkdir app && echo one >app/compose.yaml && echo two >code && ln -s code link
git add . && git commit -qm "$(printf 'Fix \033[31mthe\tcheckout\n\nThe body.')"
`

// run executes a script with a Git that reads no settings, and returns its last line.
func run(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com",
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return lines[len(lines)-1]
}

func TestExcludeFromBuilds(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "secret.yaml")
	if isInContext, err := ExcludeFromBuilds(file); isInContext || err != nil {
		t.Errorf("without a Dockerfile: got %v, %v", isInContext, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "Dockerfile"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, err := ExcludeFromBuilds(file)
		text, _ := os.ReadFile(filepath.Join(dir, ".dockerignore"))
		if string(text) != "\nsecret.yaml\n" {
			t.Errorf("got %q, %v", text, err)
		}
	}
}

func TestExclude(t *testing.T) {
	dir := t.TempDir()
	run(t, dir, prepared+"git worktree add -q ../linked && printf other >.git/info/exclude && touch other ../linked/app/'key[1].yaml'")
	if isInCheckout, err := Exclude(filepath.Join(dir, "linked", "app", "key[1].yaml")); !isInCheckout || err != nil {
		t.Fatalf("got %v, %v", isInCheckout, err)
	}
	if changes := run(t, dir, "git -C linked status --porcelain; git -C repo status --porcelain"); changes != "" {
		t.Errorf("Git shows %q", changes)
	}
}

func TestCommit(t *testing.T) {
	for name, c := range map[string]struct {
		script   string
		modified bool
	}{
		"clean":                 {script: ":"},
		"packed":                {script: "git gc -q"},
		"detached":              {script: "git commit -q --allow-empty -m later; git checkout -q HEAD~"},
		"worktree":              {script: "git gc -q; git worktree add -q -b side ../tree; echo edit >code; cd ../tree"},
		"edited worktree":       {script: "git worktree add -q --detach ../tree; cd ../tree; echo edit >code", modified: true},
		"shallow clone":         {script: "git clone -q --depth 1 file://$PWD ../clone; cd ../clone"},
		"shared clone":          {script: "git clone -q --shared . ../clone; cd ../clone"},
		"index version 4":       {script: "git update-index --index-version 4"},
		"sparse":                {script: "mkdir more; echo x >more/x; git add more; git commit -qC HEAD; git sparse-checkout set app"},
		"touched":               {script: "touch -d 2001-01-01 code; touch -h -d 2001-01-01 link"},
		"converted line ends":   {script: `printf 'two\r\n' >code`},
		"untracked other file":  {script: "echo x >.env"},
		"edited":                {script: "echo owt >code; touch -d 2001-01-01 code", modified: true},
		"deleted":               {script: "rm code", modified: true},
		"staged edit":           {script: "echo edit >code; git add code", modified: true},
		"staged new file":       {script: "echo x >new; git add new", modified: true},
		"staged removal":        {script: "git rm -q code", modified: true},
		"untracked deploy file": {script: "git rm -q --cached app/compose.yaml; git commit -qC HEAD", modified: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, hash, _ := strings.Cut(run(t, t.TempDir(), prepared+c.script+"\necho $PWD:$(git rev-parse HEAD)"), ":")
			got, warnings := Commit(filepath.Join(dir, "app", "compose.yaml"))
			want := stackspec.Commit{Hash: hash, Subject: "Fix the checkout", Modified: c.modified}
			if got != want || len(warnings) > 0 {
				t.Errorf("got %+v and %q, want %+v", got, warnings, want)
			}
		})
	}
}

func TestNoCommit(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		warns  bool
	}{
		"no checkout":     {script: "rm -rf .git"},
		"no commit yet":   {script: "rm -rf .git; git init -q"},
		"lost objects":    {script: "rm -rf .git/objects/*", warns: true},
		"damaged index":   {script: "echo DIRC >.git/index", warns: true},
		"SHA-256 objects": {script: "rm -rf .git; git init -q --object-format=sha256; git add .; git commit -qm first", warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := run(t, t.TempDir(), prepared+c.script+"\necho $PWD")
			got, warnings := Commit(filepath.Join(dir, "app", "compose.yaml"))
			if got != (stackspec.Commit{}) || c.warns != (len(warnings) == 1) {
				t.Errorf("got %+v and %q", got, warnings)
			}
		})
	}
}
