// Package project lets commands in the directory of a compose file take its short service names: "web" for "shop_web".
package project

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/compose"
)

// Here describes the compose file of the working directory. It is empty if there is none.
func Here() compose.Identity {
	return compose.Identify(compose.Options{Env: os.Environ(), Stdin: strings.NewReader("")})
}

// Use says how certain the stack must be.
type Use int

const (
	// ToRead also accepts the only stack that consists of the file's services.
	ToRead Use = iota
	// ToChange needs the stack's name in the file, or as the name of its directory.
	ToChange
)

// Connected is Shell.Connected for a command whose first operand may be a service or one of its slots.
func Connected(s *command.Shell, use Use, run func(context.Context, *client.Client, []string) error) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		if len(args) == 0 {
			return s.Connected(run)(ctx, args)
		}
		name, err := expand(ctx, s, use, args[0])
		if err != nil {
			return err
		}
		c, err := s.Connect()
		if err != nil {
			return err
		}
		err = run(ctx, c, slices.Concat([]string{name}, args[1:]))
		if !errdefs.IsNotFound(err) {
			return err
		}
		return withSuggestion(ctx, c, name, err)
	}
}

var slotSuffix = regexp.MustCompile(`\.\d+$`)

// expand returns the full name of a service of the working directory, and any other name as it is.
func expand(ctx context.Context, s *command.Shell, use Use, ref string) (string, error) {
	service := slotSuffix.ReplaceAllString(ref, "")
	file := Here()
	if !slices.Contains(file.Services, service) {
		return ref, nil
	}
	c, err := s.Connect()
	if err != nil {
		return "", err
	}
	if isTaken, err := namesObject(ctx, c, service); isTaken || err != nil {
		return ref, err
	}
	if err := s.UseFileContext(file.Context); err != nil {
		return "", err
	}
	if file.Stack != "" {
		return file.Stack + "_" + ref, nil
	}
	if c, err = s.Connect(); err != nil {
		return "", err
	}
	stacks, err := c.ListStacks(ctx)
	if err != nil {
		return "", err
	}
	stack := chooseStack(file, stacksWith(stacks, service), use)
	if stack == "" {
		return ref, nil
	}
	fmt.Fprintf(s.Err, "Using %s_%s\n", stack, ref)
	return stack + "_" + ref, nil
}

// namesObject reports whether a service, stack, node or container has exactly this name. The start of an ID does not count.
func namesObject(ctx context.Context, c *client.Client, name string) (bool, error) {
	service, _, err := c.InspectService(ctx, name, swarm.ServiceInspectOptions{})
	if client.IsConnectionFailed(err) {
		return false, err
	}
	if err == nil && strings.EqualFold(service.Spec.Name, name) {
		return true, nil
	}
	// Without an answer, the command reports the reason itself. It may work without a leader.
	if isUnanswered := errdefs.IsUnavailable(err) || errdefs.IsInternal(err); isUnanswered {
		return true, nil
	}
	if _, err := c.InspectStack(ctx, name); err == nil {
		return true, nil
	}
	if node, err := c.InspectNode(ctx, name); err == nil && !strings.HasPrefix(node.ID, name) {
		return true, nil
	}
	container, err := c.ContainerInspect(ctx, name)
	return err == nil && container.Name == "/"+name, nil
}

func stacksWith(stacks []stackspec.Stack, service string) []stackspec.Stack {
	return slices.DeleteFunc(stacks, func(stack stackspec.Stack) bool {
		return !slices.ContainsFunc(stack.Services, func(s stackspec.Progress) bool { return s.Name == stack.Name+"_"+service })
	})
}

// chooseStack returns the stack of a file that names none, or "".
func chooseStack(file compose.Identity, candidates []stackspec.Stack, use Use) string {
	var matching []string
	for _, stack := range candidates {
		if stack.Name == filepath.Base(file.Dir) {
			return stack.Name
		}
		hasOthers := slices.ContainsFunc(stack.Services, func(s stackspec.Progress) bool {
			return !slices.Contains(file.Services, strings.TrimPrefix(s.Name, stack.Name+"_"))
		})
		if !hasOthers {
			matching = append(matching, stack.Name)
		}
	}
	if use == ToRead && len(matching) == 1 {
		return matching[0]
	}
	return ""
}

// withSuggestion adds the services of stacks that have this short name to an error.
func withSuggestion(ctx context.Context, c *client.Client, ref string, err error) error {
	const maxSuggestions = 4
	stacks, _ := c.ListStacks(ctx) // the error stands without a suggestion
	var names []string
	for _, stack := range stacksWith(stacks, slotSuffix.ReplaceAllString(ref, "")) {
		names = append(names, stack.Name+"_"+ref)
	}
	if len(names) == 0 {
		return err
	}
	suggestion := "Did you mean '" + strings.Join(names[:min(len(names), maxSuggestions)], "' or '") + "'?"
	if exit, ok := errors.AsType[*command.ExitError](err); ok {
		return &command.ExitError{Code: exit.Code, Err: fmt.Errorf("%w\n%s", exit.Err, suggestion)}
	}
	return fmt.Errorf("%w\n%s", err, suggestion)
}
