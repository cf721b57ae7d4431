package progress

import (
	"fmt"
	"io"
	"strings"

	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Prompt prints how to continue updates that need promotion, once for each time that they stop.
type Prompt struct {
	out        io.Writer
	display    format.Progress
	kind, name string
	printed    map[string]string // the state, by service
}

// NewPrompt returns a prompt that suggests the commands of a "service" or a "stack".
func NewPrompt(s *command.Shell, display format.Progress, kind, name string) *Prompt {
	return &Prompt{out: s.Err, display: display, kind: kind, name: name, printed: map[string]string{}}
}

// Update takes the current state of the services.
func (p *Prompt) Update(services ...stackspec.Progress) {
	var text strings.Builder
	for _, s := range services {
		switch state := s.Rollout.String(); {
		case !s.Rollout.NeedsPromotion():
			delete(p.printed, s.Name)
		case p.printed[s.Name] != state:
			p.printed[s.Name] = state
			fmt.Fprintf(&text, "Service %s: %s.\n", s.Name, state)
			if b := s.Rollout.Strategy.BlueGreen; b != nil && b.Preview != "" {
				fmt.Fprintf(&text, "  Preview:      %s\n", b.Preview)
			}
		}
	}
	if text.Len() > 0 {
		fmt.Fprintf(p.out, "%s  To continue:  shoal %s promote %s\n  To roll back: shoal %[2]s abort %[3]s\n", &text, p.kind, p.name)
		format.KeepOutput(p.display)
	}
}

// pendingOutcome follows a canary or blue-green update. The managers decide whether it fails.
func pendingOutcome(s sight, w WaitFlags, prompt *Prompt) Outcome {
	state := "rollout: " + s.rollout.String()
	if s.rollout.Phase == rollout.Starting && s.summary.Rollout.Pending() {
		state = "rollout: " + s.summary.Message // says what the tasks wait for
	}
	if w.Scaling {
		header := fmt.Sprintf("overall progress: %d out of %d tasks", s.summary.Available, s.summary.Desired)
		return Outcome{Frame: format.Frame{Header: header, Footer: state}, Done: s.summary.Available == s.summary.Desired}
	}
	prompt.Update(stackspec.Progress{Name: s.service.Spec.Name, Rollout: s.rollout})
	return Outcome{Frame: format.Frame{Header: state}, Done: w.UntilPromotion && s.rollout.NeedsPromotion()}
}
