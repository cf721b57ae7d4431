// Package project lets commands in the directory of a compose file take its short service names: "web" for "shop_web".
package project

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/compose"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

// Here describes the compose file of the working directory. It is empty if there is none.
func Here() compose.Identity {
	return compose.Identify(compose.Options{Env: os.Environ(), Stdin: strings.NewReader("")})
}

// Connected is Shell.Connected for a command whose first operand may be a service or one of its slots.
func Connected(s *command.Shell, run func(context.Context, *client.Client, []string) error) func(context.Context, []string) error {
	return s.Connected(func(ctx context.Context, c *client.Client, args []string) error {
		if len(args) == 0 {
			return run(ctx, c, args)
		}
		name, err := Expand(ctx, s, c, args[0])
		if err != nil {
			return err
		}
		return run(ctx, c, slices.Concat([]string{name}, args[1:]))
	})
}

var slotSuffix = lazyregexp.New(`\.\d+$`)

// Expand returns the full name of a service of the working directory, and any other name as it is.
func Expand(ctx context.Context, s *command.Shell, c *client.Client, ref string) (string, error) {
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
	stack := StackOf(file, stacksWith(stacks, service))
	if stack == "" {
		return ref, nil
	}
	fmt.Fprintf(s.Err, "Using %s_%s\n", stack, ref)
	return stack + "_" + ref, nil
}

// StackOf returns the one of stacks that a file names, or else that has the name of its directory,
// or else the only one that has been deployed from there. It may be "".
func StackOf(file compose.Identity, stacks []stackspec.Stack) string {
	name := cmp.Or(file.Stack, filepath.Base(file.Dir))
	var deployedHere []string
	for _, stack := range stacks {
		if stack.Name == name {
			return name
		}
		if file.HasDeployed(stack) {
			deployedHere = append(deployedHere, stack.Name)
		}
	}
	if file.Stack != "" || len(deployedHere) != 1 {
		return ""
	}
	return deployedHere[0]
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
