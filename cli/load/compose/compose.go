// Package compose turns compose files into the spec of a stack, and a spec into
// a compose file.
//
// It reads files and variables of the machine that it runs on, and asks no
// daemon. compose-go parses, merges and interpolates; what becomes of each key
// stands in internal/keytable, and in docs/reference/compose.md, which is made of it. A key that is
// not honoured is refused, with file and line.
package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/stackspec"
	"shoal/cli/load/build"
	"shoal/cli/load/extension"
	"shoal/cli/load/problem"
)

// Options say which files are read, and with what.
type Options struct {
	// Files are read in this order, later ones add to earlier ones; "-" is Stdin.
	// None: COMPOSE_FILE, else compose.yaml and its kin in Dir or above it.
	Files []string
	Stdin io.Reader
	// Streams is the content of pipes and of "-", if the caller has already read them.
	Streams map[string][]byte
	// Stack is the name of the stack; "": what the files call it.
	Stack string
	// Dir is where relative paths start, and where files are looked for if none is
	// named; "": where the first file is.
	Dir string
	// Env are variables as os.Environ returns them.
	Env []string
	// EnvFiles have further variables; none: .env in Dir, if there is one.
	EnvFiles []string
	// Profiles are switched on, beside those of COMPOSE_PROFILES.
	Profiles []string
	// Decrypt, if set, returns the plaintext of the secrets' and env files that are named *.age.
	Decrypt func([]byte) ([]byte, error)

	// Stored are the inputs of the stack's last deploy, if it has had one. They supply what the other options lack.
	Stored *stackspec.Inputs
	// IsStoredByOthers means that the paths in Stored are the choice of a limited credential, which can read back what they lead to.
	IsStoredByOthers bool
	// Replays reads the files of Stored, and no others.
	Replays bool
	// IsSource means that the files are a commit of a Git source, which chooses its own compose files and profiles.
	IsSource bool
	// HasCloneJobs adds the jobs of the profiles for clones to the spec, for a cluster that stores them.
	HasCloneJobs bool
	// RefusesOverride keeps an override file from being read without being named.
	RefusesOverride bool
	// TrustsCheckout accepts changes from env files and secret files that the stack has never been deployed with.
	TrustsCheckout bool

	projectDir                        string // if Stored is set
	remembersFiles, remembersEnvFiles bool
	outlasting                        []string // the end of Env, which is from the stack
	profileService                    string   // see LoadProfileService
	describesRunningStack             bool     // its ports are open already
}

// Project is what compose files say.
type Project struct {
	Name string // of the stack
	Spec stackspec.Spec
	// Context is the value of x-context.
	Context string `json:",omitempty"`
	// Builds are images that must be built before; services have their Name.
	Builds []build.Image
	// Warnings tell what is not as the files may lead to expect, with file and line.
	Warnings []string
	// External are names that must exist in the cluster already.
	External External
	// DataPaths are the writable directories that the files write as relative paths.
	DataPaths []stackspec.ProjectPath `json:"-"`
	// Gaps are for Git sources.
	Gaps problem.Gaps `json:"-"`

	// Record is for the stack to store, and Notes say what the inputs of its last deploy have contributed.
	Record *stackspec.Inputs `json:"-"`
	Notes  []string          `json:"-"`
	// Unchanged names the secrets and configs whose files were not read.
	Unchanged []string `json:"-"`
	// RunOnce is for stackspec.Deploy.
	RunOnce []string `json:"-"`

	uses     map[string]bool
	origin   *origin
	envFiles []string
	paths    map[string]path // by kind and name in the cluster
}

// Files returns the paths of the compose files that were read, also those that others include or extend.
func (p *Project) Files() (paths []string) {
	for _, s := range p.origin.sources {
		paths = append(paths, s.abs)
	}
	return paths
}

// Inputs returns the paths of the compose files and the files of variables that were read, each once.
func (p *Project) Inputs() (paths []string) {
	seen := map[string]bool{"-": true}
	for _, path := range slices.Concat(p.Files(), p.envFiles) {
		if !seen[path] {
			paths = append(paths, path)
		}
		seen[path] = true
	}
	return paths
}

// External are objects that the files refer to, and that belong to no stack.
// Lists are sorted.
type External struct{ Networks, Secrets, Configs, Volumes []string }

// Load reads compose files. Its error names every problem that it found, each
// with file, line, key and what to do.
func Load(ctx context.Context, o Options) (*Project, error) {
	o, err := o.withRemembered()
	if err != nil {
		return nil, err
	}
	return loadRemembered(ctx, o)
}

func loadRemembered(ctx context.Context, o Options) (*Project, error) {
	in, err := gather(o)
	if err != nil {
		return nil, err
	}
	s := newScan(in)
	s.hasCloneJobs = o.HasCloneJobs
	p, err := in.project(ctx, s, o.Stack)
	if names := in.memory.superseded(); len(names) > 0 { // an env_file shows that only after the interpolation
		o.Stored = in.memory.withoutOverrides(names)
		return loadRemembered(ctx, o)
	}
	if pairs := in.memory.outlasting(); len(pairs) > 0 { // other lines of the env files may refer to them
		o.Env = slices.Concat(o.Env, pairs)
		o.outlasting = pairs
		return loadRemembered(ctx, o)
	}
	if err != nil {
		return nil, err
	}
	o.Stack = p.Name
	p.Record = in.inputs(o, &p.Spec)
	p.Unchanged = in.memory.unchanged
	p.uses = in.memory.usedNames()
	p.Notes, err = in.review(o, p.Record)
	if err := errors.Join(err, in.checkProfiles(o)); err != nil {
		return nil, err
	}
	return p, nil
}

// Check is Load for files that need not name their stack. It returns the warnings even if the files have problems.
func Check(ctx context.Context, o Options, defaultStack string) (_ *Project, warnings []string, _ error) {
	in, err := gather(o)
	if err != nil {
		return nil, nil, err
	}
	s := newScan(in)
	s.defaultName = defaultStack
	p, err := in.project(ctx, s, o.Stack)
	if err != nil {
		return nil, s.report.warnings(), err
	}
	return p, p.Warnings, nil
}

// project is load for local files, which may come with files of variables.
func (in *input) project(ctx context.Context, s *scan, stack string) (*Project, error) {
	p, err := in.load(ctx, s, stack)
	if err := cmp.Or(in.broken.check(), err); err != nil {
		return nil, err
	}
	p.envFiles = in.envFiles
	if in.broken.err != nil {
		p.Warnings = append(p.Warnings, "ignoring the unused file "+in.broken.err.Error())
	}
	return p, nil
}

func (in *input) load(ctx context.Context, s *scan, stack string) (*Project, error) {
	s.main()
	s.chains()
	if err := s.report.err(); err != nil {
		return nil, err
	}
	if stack == "" {
		in.dependOn(projectName)
	}
	name := cmp.Or(stack, in.env[projectName], s.name, s.defaultName)
	if err := checkStackName(name); err != nil {
		return nil, err
	}
	in.env[projectName] = name
	model, p, err := merge(ctx, in, s.origin)
	if err != nil {
		return nil, s.locate(err)
	}
	s.origin.replaceSteps(model)
	if len(p.DisabledServices) > 0 || in.env["COMPOSE_PROFILES"] != "" {
		in.dependOn("COMPOSE_PROFILES")
	}
	in.knownProfiles = profilesOf(p)
	c := &converter{stack: name, in: in, model: model, p: p, report: s.report, origin: s.origin, extensions: s.extensions}
	if err := c.enableProfileService(); err != nil {
		return nil, err
	}
	c.addJobs()
	if s.hasCloneJobs {
		c.addCloneJobs()
	}
	cluster := c.clusterContext()
	c.variableSecrets = map[string][]byte{}
	spec := c.spec()
	extension.Read(extension.Rehearse(&spec.Rehearse), extension.New(resolver{c}, nil, c.model))
	c.refuseDotEnvReaders()
	c.refuseUnset()
	if err := cmp.Or(c.expanded.err(), s.report.err()); err != nil {
		return nil, err
	}
	return &Project{
		Name: name, Spec: spec, Context: cluster, Builds: c.builds, Warnings: s.report.warnings(), External: c.external.sorted(),
		DataPaths: c.dataPaths, RunOnce: c.runOnce(), Gaps: c.gaps(), origin: s.origin, paths: c.paths(),
	}, nil
}

// projectName is the variable that files can ask the stack's name of.
const projectName = "COMPOSE_PROJECT_NAME"

// ErrNoStackName means that neither the command nor the files name the stack.
var ErrNoStackName = errors.New(`a stack name is required: pass it as an argument or set "name: NAME" in the compose file`)

// checkStackName: it begins the names of services, which are names in DNS.
func checkStackName(name string) error {
	switch {
	case name == "":
		return ErrNoStackName
	case !regexp.MustCompile(`^[a-zA-Z0-9]([-_]*[a-zA-Z0-9])*$`).MatchString(name):
		return fmt.Errorf("invalid stack name %q: use letters, digits, '-' and '_', starting and ending with a letter or digit", name)
	}
	return nil
}

func (e External) sorted() External {
	for _, list := range []*[]string{&e.Networks, &e.Secrets, &e.Configs, &e.Volumes} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return e
}

// scope is the name in the cluster of something that has none of its own.
func (c *converter) scope(key, name string) string { return cmp.Or(name, c.stack+"_"+key) }

// labelled returns labels with the one that makes a thing part of the stack.
func (c *converter) labelled(labels types.Labels) map[string]string {
	out := map[string]string{stackspec.Label: c.stack}
	for k, v := range labels {
		if k != stackspec.Label {
			out[k] = v
		}
	}
	return out
}
