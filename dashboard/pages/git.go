package pages

import (
	"context"
	"errors"
	"time"

	"shoal/api/access"
	"shoal/api/gitspec"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
)

// firstCommitTime is how long a new source is watched for a refusal. It is shorter than actionTimeout.
const firstCommitTime = 20 * time.Second

func addSourceAction(r request) action {
	return action{
		ID: "add-source", Label: "Add Git source", Title: "Deploy a stack from Git", Allowed: r.mayChange(),
		Text: "Deploys the newest commit, and each later one that changes the stack's files.",
		URL:  "/sources", Command: command("git", "add") + " ",
		Fields: []field{
			{Name: "stack", Label: "Stack", Type: "text"},
			{Name: "url", Label: "Repository", Type: "text", Placeholder: "https://git.example.com/shop.git"},
			{Name: "branch", Label: "Branch", Type: "text", Flag: "--branch ", Optional: true, Placeholder: "the default branch"},
			{Name: "file", Label: "Compose file", Type: "text", Flag: "--compose-file ", Optional: true, Placeholder: "compose.yaml"},
			{Name: "secret", Label: "Secret", Type: "text", Flag: "--secret ", Optional: true, Hint: "The name of a secret with a token or an SSH key, for a private repository."},
			{Name: "grants", Label: "Grants", Type: "textarea", Flag: "--grant ", Optional: true, Hint: "One on each line, such as build or host:shop.example.com."},
			{Name: "ca", Label: "Certificate of a private CA", Type: "textarea", Flag: "--ca-file FILE", Secret: true, Optional: true},
			{Name: "hostkey", Label: "SSH host key", Type: "textarea", Flag: "--known-hosts FILE", Secret: true, Optional: true, Hint: "As ssh-keyscan prints it."},
		},
	}
}

// addSource adds nothing if the newest commit is refused at once, as `shoal git add` does.
func addSource(ctx context.Context, r request) (outcome, error) {
	spec := gitspec.Spec{
		Stack: r.text("stack"), URL: r.text("url"), Branch: r.text("branch"), Files: r.lines("file"), Secret: r.text("secret"),
		CACert: r.text("ca"), KnownHosts: r.text("hostkey"),
		Grants: mapped(r.lines("grants"), func(text string) access.Grant { return access.Grant(text) }),
	}
	if err := r.Client.CreateGitSource(ctx, gitspec.Create{Spec: spec}); err != nil {
		return outcome{}, err
	}
	for end := time.Now().Add(firstCommitTime); time.Now().Before(end) && backoff.Pause(ctx, 200*time.Millisecond) == nil; {
		source, err := r.Client.InspectGitSource(ctx, spec.Stack)
		switch {
		case err != nil:
			return outcome{}, err
		case source.Deploy.Outcome != "":
			return outcome{Message: "Deploying commit " + source.Deploy.Commit.Short() + " as stack " + spec.Stack + "."}, nil
		case source.Failure.Error != "":
			return outcome{}, errors.Join(apierr.Invalid("the source was not added: %s", source.Failure.Error), r.Client.RemoveGitSource(ctx, spec.Stack))
		}
	}
	return outcome{Message: "Added the source of " + spec.Stack + ". Its first commit is still being read or built; a failure will be listed as a problem."}, nil
}
