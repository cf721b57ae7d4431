package pages

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

func secretValueField() field {
	return field{Name: "value", Label: "Value", Type: "textarea", Secret: true, Flag: "-", Hint: "It cannot be shown again. The command reads it from standard input."}
}

func secretsPage(ctx context.Context, r request) (page, error) {
	secrets, err := r.Client.SecretList(ctx, swarm.SecretListOptions{})
	secrets = slices.DeleteFunc(secrets, func(s swarm.Secret) bool { return s.Spec.Labels[stackspec.BindLabel] != "" }) // shipped files
	slices.SortFunc(secrets, func(a, b swarm.Secret) int { return strings.Compare(a.Spec.Name, b.Spec.Name) })
	rows := withActions(secrets, func(s swarm.Secret) []action {
		name := s.Spec.Name
		allowed := r.Identity.CanDeploy(s.Spec.Labels[stackspec.Label])
		return []action{{
			ID: "set-" + name, Label: "Replace", Title: "Replace the value of " + name, Text: "Services that use it get a rolling update.", Confirm: name,
			URL: objectPath("secrets", name, "set"), Command: command("secret", "set", name) + " ", Fields: []field{secretValueField()}, Allowed: allowed,
		}, {
			ID: "remove-" + name, Label: "Remove", Title: "Remove " + name + "?", Text: "Its value cannot be recovered. A secret that is in use is not removed.",
			URL: objectPath("secrets", name, "remove"), Command: command("secret", "rm", name), Confirm: name, Allowed: allowed,
		}}
	})
	create := action{
		ID: "create", Label: "Create secret", Title: "Create a secret", Text: "A compose file refers to it with external: true.",
		URL: "/secrets", Command: command("secret", "create") + " ", Allowed: r.mayChange(),
		Fields: []field{
			{Name: "name", Label: "Name", Type: "text"},
			{
				Name: "stack", Label: "Stack", Type: "text", Flag: "--label " + stackspec.Label + "=", Optional: len(r.Identity.Stacks) == 0,
				Hint: "The secret of a stack is removed with it.",
			},
			secretValueField(),
		},
	}
	data := newList(r, rows, func(s row[swarm.Secret]) []string { return []string{s.Item.Spec.Name} })
	return page{Title: "Secrets", Template: "secrets", Data: data, Actions: []action{create}}, err
}

// secretValue undoes the line ends that browsers give a text area.
func (r request) secretValue() []byte {
	return []byte(strings.ReplaceAll(r.PostFormValue("value"), "\r\n", "\n"))
}

func createSecret(ctx context.Context, r request) (outcome, error) {
	spec := swarm.SecretSpec{Name: r.text("name"), Data: r.secretValue()}
	if stack := r.text("stack"); stack != "" {
		spec.Labels = map[string]string{stackspec.Label: stack}
	}
	_, err := r.Client.SecretCreate(ctx, spec)
	return outcome{Message: "Created secret " + spec.Name + "."}, err
}

func setSecret(ctx context.Context, r request) (outcome, error) {
	set, err := r.Client.SetSecret(ctx, r.name(), r.secretValue())
	done := outcome{Message: "Secret " + r.name() + " has the new value.", Warnings: set.Warnings}
	if len(set.Rolled) > 0 {
		done.Message += " Updating " + strings.Join(set.Rolled, ", ") + "."
	}
	if len(set.Kept) > 0 {
		done.Warnings = append(done.Warnings, "An earlier value stays in "+strings.Join(set.Kept, ", ")+".")
	}
	return done, err
}

func removeSecret(ctx context.Context, r request) (outcome, error) {
	return outcome{Message: "Removed secret " + r.name() + "."}, r.Client.SecretRemove(ctx, url.PathEscape(r.name())) // Docker's client does not escape it
}
