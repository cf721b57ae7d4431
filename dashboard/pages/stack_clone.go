package pages

import (
	"context"
	"time"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
)

// cloneAction copies a stack, or refreshes one that is a copy.
func cloneAction(r request, stack stackspec.Stack) action {
	if c := stack.Clone; c != nil {
		a := action{
			ID: "refresh", Label: "Refresh", Title: "Refresh " + stack.Name + "?", Confirm: stack.Name,
			Text: "Replaces its services and its data with those of " + c.Source + ". It keeps its own variables, and its current data goes to the trash.",
			URL:  objectPath("stacks", stack.Name, "refresh"), Command: command("clone", c.Source, stack.Name),
			Allowed: r.Identity.CanDeploy(stack.Name) && r.Identity.CanDeploy(c.Source),
		}
		if c.Temporary {
			a.Unavailable = "The cluster removes this clone after its test"
		}
		return a
	}
	return action{
		ID: "clone", Label: "Clone", Title: "Clone " + stack.Name + "?", Allowed: r.Identity.CanDeploy(stack.Name),
		Text: "Runs a copy with the data of this instant. It reaches only its own services, and publishes no ports.",
		URL:  objectPath("stacks", stack.Name, "clone"), Command: command("clone", stack.Name) + " ",
		Fields: []field{
			{Name: "clone", Label: "Name of the clone", Type: "text", Value: stack.Name + "-test"},
			{Name: "host", Label: "Host name", Type: "text", Flag: "--host ", Optional: true, Hint: "Serves the copy there, behind a generated login."},
		},
	}
}

func (f *factList) addClone(c *stackspec.Clone) {
	if c == nil {
		return
	}
	f.add("Clone of", c.Source)
	if !c.DataAt.IsZero() {
		f.add("Data as of", c.DataAt.UTC().Format(time.DateTime)+" UTC")
	}
	outbound := "closed"
	if c.Outbound {
		outbound = "open"
	}
	f.add("Outbound network", outbound)
}

// cloneStack refuses an existing clone, whose data only the confirmed refresh may replace.
func cloneStack(ctx context.Context, r request) (outcome, error) {
	name := r.text("clone")
	if _, err := r.Client.InspectStack(ctx, name); err == nil {
		return outcome{}, apierr.Conflict("stack %s exists: choose another name, or refresh it on its own page", name)
	}
	request := stackspec.CloneRequest{Source: r.name()}
	login, err := request.AddHosts(r.lines("host"))
	if err != nil {
		return outcome{}, err
	}
	done, err := startClone(ctx, r, name, request)
	if login != nil {
		done.Message += " Its user is " + login.User + ", and the password is shown only once:"
		done.Secret = login.Password
	}
	return done, err
}

func refreshClone(ctx context.Context, r request) (outcome, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil {
		return outcome{}, err
	}
	if stack.Clone == nil {
		return outcome{}, apierr.Conflict("stack %s is not a clone", stack.Name)
	}
	request := stackspec.CloneRequest{Source: stack.Clone.Source}
	if r.variables != nil { // the managers refuse a request that would lose any
		if _, err := r.variables.KeepOnClone(ctx, r.Client, stack.Name, &request); err != nil {
			return outcome{}, err
		}
	}
	return startClone(ctx, r, stack.Name, request)
}

func startClone(ctx context.Context, r request, name string, request stackspec.CloneRequest) (outcome, error) {
	plan, err := r.Client.CloneStack(ctx, name, request)
	return outcome{Message: "Cloning " + request.Source + " as " + name + ".", Warnings: append(plan.Warnings, plan.LeftOut...)}, err
}
