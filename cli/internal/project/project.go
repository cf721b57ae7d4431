// Package project lets commands in the directory of a compose file take its short service names: "web" for "shop_web".
package project

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/compose"
	"shoal/internal/apierr"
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
	return s.Connected(func(ctx context.Context, c *client.Client, args []string) error {
		if len(args) == 0 {
			return run(ctx, c, args)
		}
		name, err := expand(ctx, s, c, use, args[0])
		if err != nil {
			return err
		}
		return run(ctx, c, slices.Concat([]string{name}, args[1:]))
	})
}

var slotSuffix = regexp.MustCompile(`\.\d+$`)

// expand returns the full name of a service of the working directory, and any other name as it is.
func expand(ctx context.Context, s *command.Shell, c *client.Client, use Use, ref string) (string, error) {
	service := slotSuffix.ReplaceAllString(ref, "")
	file := Here()
	if !slices.Contains(file.Services, service) {
		return ref, nil
	}
	if isTaken, err := namesObject(ctx, c, service); isTaken || err != nil {
		return ref, err
	}
	if file.Stack != "" {
		return file.Stack + "_" + ref, nil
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

// namesObject reports whether a container, service, stack or node has exactly this name. The start of an ID does not count.
func namesObject(ctx context.Context, c *client.Client, name string) (bool, error) {
	container, err := c.ContainerInspect(ctx, name) // first, because that needs no leader
	if err == nil && container.Name == "/"+name {
		return true, nil
	}
	service, _, err := c.InspectService(ctx, name, swarm.ServiceInspectOptions{})
	if client.IsConnectionFailed(err) || apierr.ReasonOf(err) == apierr.NoLeader {
		return false, err
	}
	if err == nil && strings.EqualFold(service.Spec.Name, name) {
		return true, nil
	}
	if _, err := c.InspectStack(ctx, name); err == nil {
		return true, nil
	}
	node, err := c.InspectNode(ctx, name)
	return err == nil && !strings.HasPrefix(node.ID, name), nil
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
