package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/jsonmessage"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/internal/host/selfmount"
)

// Swarm reveals a secret only to a task. The reader is a task on this host that runs
// this program in an empty image. Values travel through exec, never through logs.
const (
	readerName     = "shoal-migrate-secrets" // of the service, the image and the helper command
	readerLifetime = 10 * time.Minute        // if nobody removes the task
	secretsPerTask = 50
	cleanupTimeout = 15 * time.Second
)

// RunHelper runs the reader's side if args name it, and reports whether they do.
func RunHelper(args []string) (isHelper bool, err error) {
	switch {
	case len(args) == 1 && args[0] == readerName:
		<-time.After(readerLifetime)
	case len(args) == 2 && args[0] == readerName:
		var value []byte
		if value, err = os.ReadFile("/run/secrets/" + args[1]); err == nil {
			_, err = os.Stdout.Write(value)
		}
	default:
		return false, nil
	}
	return true, err
}

func (m *Migration) copySecrets(ctx context.Context, secrets []swarm.Secret) error {
	if err := m.removeReader(ctx); err != nil { // of a run that was killed
		return err
	}
	for batch := range slices.Chunk(secrets, secretsPerTask) {
		fmt.Fprintf(m.Out, "Reading %d of %d secrets through the temporary Swarm service %s\n", len(batch), len(secrets), readerName)
		if err := errors.Join(m.copyBatch(ctx, batch), m.removeReader(ctx)); err != nil {
			return fmt.Errorf("copy secrets: %w; you can create them with 'shoal secret create' instead", err)
		}
	}
	return nil
}

func (m *Migration) copyBatch(ctx context.Context, secrets []swarm.Secret) error {
	spec, err := m.readerSpec(ctx, secrets)
	if err != nil {
		return err
	}
	containerID, err := m.startReader(ctx, spec)
	if err != nil {
		return err
	}
	for _, s := range secrets {
		if s.Spec.Data, err = m.readSecret(ctx, containerID, s.ID); err == nil {
			_, err = m.Shoal.SecretCreate(ctx, s.Spec)
		}
		if err != nil {
			return fmt.Errorf("secret %s: %w", s.Spec.Name, err)
		}
	}
	return nil
}

func (m *Migration) readerSpec(ctx context.Context, secrets []swarm.Secret) (spec swarm.ServiceSpec, err error) {
	nodeID, err := m.readerNode(ctx)
	if err != nil {
		return spec, err
	}
	mounts, err := selfmount.Mounts()
	if err != nil {
		return spec, err
	}
	imageID, err := m.emptyImage(ctx)
	if err != nil {
		return spec, fmt.Errorf("create image %s: %w", readerName, err)
	}
	c := &swarm.ContainerSpec{
		Image: imageID, Command: []string{selfmount.Path, readerName}, StopSignal: "SIGKILL",
		Mounts:     mounts,
		Privileges: &swarm.Privileges{SELinuxContext: &swarm.SELinuxContext{Disable: true}}, // it runs a file of the host
	}
	for _, s := range secrets {
		c.Secrets = append(c.Secrets, &swarm.SecretReference{
			SecretID: s.ID, SecretName: s.Spec.Name, File: &swarm.SecretReferenceFileTarget{Name: s.ID, UID: "0", GID: "0", Mode: 0o400},
		})
	}
	spec.Name = readerName
	spec.TaskTemplate = swarm.TaskSpec{
		ContainerSpec: c,
		Placement:     &swarm.Placement{Constraints: []string{"node.id==" + nodeID}},
		RestartPolicy: &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone},
	}
	return spec, nil
}

// readerNode returns the ID of this host in Swarm, if it accepts tasks.
func (m *Migration) readerNode(ctx context.Context) (string, error) {
	info, err := m.Swarm.Info(ctx)
	if err != nil {
		return "", err
	}
	node, _, err := m.Swarm.NodeInspectWithRaw(ctx, info.Swarm.NodeID)
	if err == nil && node.Spec.Availability != swarm.NodeAvailabilityActive {
		err = fmt.Errorf("this node accepts no Swarm tasks: run the command on an active manager, or run 'docker node update --availability active %s'",
			node.Description.Hostname)
	}
	return node.ID, err
}

// emptyImage returns an image ID, which unlike a name Swarm never tries to pull.
func (m *Migration) emptyImage(ctx context.Context) (string, error) {
	emptyTar := bytes.NewReader(make([]byte, 1024))
	body, err := m.Swarm.ImageImport(ctx, image.ImportSource{Source: emptyTar, SourceName: "-"}, readerName, image.ImportOptions{})
	if err != nil {
		return "", err
	}
	defer body.Close()
	if err := jsonmessage.DisplayJSONMessagesStream(body, io.Discard, 0, false, nil); err != nil {
		return "", err
	}
	imported, err := m.Swarm.ImageInspect(ctx, readerName)
	return imported.ID, err
}

func (m *Migration) startReader(ctx context.Context, spec swarm.ServiceSpec) (containerID string, err error) {
	created, err := m.Swarm.ServiceCreate(ctx, spec, swarm.ServiceCreateOptions{})
	if err != nil {
		return "", err
	}
	err = m.poll(ctx, "service "+readerName, func() (bool, error) {
		tasks, err := m.Swarm.TaskList(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(filters.Arg("service", created.ID))})
		if err != nil || len(tasks) == 0 {
			return false, err
		}
		status := tasks[0].Status
		if status.Err != "" {
			return false, fmt.Errorf("service %s: %s", readerName, status.Err)
		}
		if status.State == swarm.TaskStateRunning && status.ContainerStatus != nil {
			containerID = status.ContainerStatus.ContainerID
		}
		return containerID != "", nil
	})
	return containerID, err
}

func (m *Migration) readSecret(ctx context.Context, containerID, file string) ([]byte, error) {
	exec, err := m.Swarm.ContainerExecCreate(ctx, containerID, container.ExecOptions{
		Cmd: []string{"/shoal", readerName, file}, AttachStdout: true, AttachStderr: true,
	})
	if err != nil {
		return nil, err
	}
	stream, err := m.Swarm.ContainerExecAttach(ctx, exec.ID, container.ExecAttachOptions{})
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	defer context.AfterFunc(ctx, stream.Close)()
	var value bytes.Buffer
	var message strings.Builder
	if _, err := stdcopy.StdCopy(&value, &message, stream.Reader); err != nil {
		return nil, err
	}
	err = m.poll(ctx, "the reader to exit", func() (bool, error) {
		result, err := m.Swarm.ContainerExecInspect(ctx, exec.ID)
		if err == nil && !result.Running && result.ExitCode != 0 {
			err = fmt.Errorf("the reader exited with %d: %s", result.ExitCode, strings.TrimSpace(message.String()))
		}
		return !result.Running, err
	})
	return value.Bytes(), err
}

// removeReader runs even if the migration was interrupted.
func (m *Migration) removeReader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if err := m.Swarm.ServiceRemove(ctx, readerName); err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("remove service %s from Swarm: %w", readerName, err)
	}
	return m.poll(ctx, "the removal of image "+readerName, func() (bool, error) {
		_, err := m.Swarm.ImageRemove(ctx, readerName, image.RemoveOptions{PruneChildren: true})
		if errdefs.IsNotFound(err) {
			return true, nil
		} else if errdefs.IsConflict(err) { // the container is still there
			return false, nil
		}
		return true, err
	})
}
