package compose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/api/stackspec"
)

func TestCloneJobs(t *testing.T) {
	const file = `
x-rehearse: true
services:
  web: {image: web, depends_on: {mask: {condition: service_completed_successfully, required: false}}}
  mask: {image: db, profiles: [clone, tools], depends_on: [web]}
  smoke: {image: curl, profiles: [rehearsal]}
`
	for profiles, want := range map[string]string{
		"":      "s_mask=clone s_smoke=rehearsal s_web=",
		"*":     "s_mask=clone s_smoke=rehearsal s_web=",
		"tools": "s_mask= s_smoke=rehearsal s_web=",
	} {
		p, err := Load(t.Context(), Options{
			Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s", Dir: t.TempDir(), HasCloneJobs: true, Profiles: strings.Fields(profiles),
		})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, s := range p.Spec.Services {
			profile := s.Labels[stackspec.ProfileLabel]
			got = append(got, s.Name+"="+profile)
			if profile != "" && s.Mode.ReplicatedJob == nil {
				t.Errorf("%s is no job", s.Name)
			}
		}
		waitsForMask := len(p.Spec.Services[2].DependsOn) > 0
		if strings.Join(got, " ") != want || !p.Spec.Rehearse || waitsForMask != (profiles == "tools") {
			t.Errorf("with the profiles %q: got %v, want %s; web waits for mask: %v", profiles, got, want, waitsForMask)
		}
	}
}

func TestCloneJobsAreWritten(t *testing.T) {
	load := func(file string) stackspec.Spec {
		p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s", Dir: t.TempDir(), HasCloneJobs: true})
		if err != nil {
			t.Fatal(err)
		}
		return p.Spec
	}
	loaded := load("services: {db: {image: db}, mask: {image: db, profiles: [clone], depends_on: [db]}}")
	stored := loaded
	stored.Services = loaded.Services[:1]
	stored.CloneJobs = loaded.Services[1:]
	var file strings.Builder
	if lost, err := Write(t.Context(), &file, "s", stored); err != nil || len(lost) > 0 {
		t.Fatalf("lost %q, %v", lost, err)
	}
	if diff := cmp.Diff(generic(loaded), generic(load(file.String()))); diff != "" {
		t.Errorf("the file makes another stack (-want +got):\n%s", diff)
	}
}

func TestBadCloneJobs(t *testing.T) {
	for job, want := range map[string]string{
		"profiles: [clone, rehearsal]":       "define one for each profile",
		"profiles: [clone], restart: always": "always restarts",
	} {
		file := "services: {web: {image: web}, job: {image: db, " + job + "}}"
		_, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s", Dir: t.TempDir(), HasCloneJobs: true})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", job, err, want)
		}
	}
}
