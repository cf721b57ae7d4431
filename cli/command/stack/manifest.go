package stack

import (
	"context"
	"errors"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/kube"
)

// AddIgnoreKindFlag adds the flag that overrides the refusal of Kubernetes objects.
func AddIgnoreKindFlag(f *command.Flags, kinds *[]string) {
	f.Add((*kindList)(kinds), "list", "ignore-kind", "Skip Kubernetes objects of these kinds instead of refusing them, such as RoleBinding,ClusterRoleBinding")
}

type kindList []string

func (l *kindList) Set(value string) error {
	*l = append(*l, strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })...)
	return nil
}

func (l *kindList) String() string { return strings.Join(*l, ",") }

// ClusterValues returns the names of the secrets and configs that manifests can refer to.
func ClusterValues(ctx context.Context, api *client.Client) (*kube.Cluster, error) {
	secrets, err := api.SecretList(ctx, swarm.SecretListOptions{})
	if err != nil {
		return nil, err
	}
	configs, err := api.ConfigList(ctx, swarm.ConfigListOptions{})
	if err != nil {
		return nil, err
	}
	cluster := &kube.Cluster{ConfigData: map[string][]byte{}}
	for _, s := range secrets {
		cluster.Secrets = append(cluster.Secrets, s.Spec.Name)
	}
	for _, c := range configs {
		cluster.Configs = append(cluster.Configs, c.Spec.Name)
		cluster.ConfigData[c.Spec.Name] = c.Spec.Data
	}
	return cluster, nil
}

// readManifests translates Kubernetes manifests, and resolves their images.
func readManifests(ctx context.Context, s *command.Shell, d *deployFlags, name string, files []kube.File) (*stackspec.Spec, error) {
	if name == "" {
		return nil, errors.New("a stack name is required for Kubernetes manifests: pass it as an argument")
	}
	api, err := s.Connect()
	if err != nil {
		return nil, err
	}
	if err := d.readStored(ctx, api, name); err != nil {
		return nil, err
	}
	result, err := kube.Translate(name, files, kube.Options{IgnoreKinds: d.compose.ignoreKinds, Cluster: func() (*kube.Cluster, error) {
		return ClusterValues(ctx, api)
	}})
	if err != nil {
		return nil, err
	}
	differences, err := kube.Fit(ctx, api, &result.Spec, nil)
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, f := range files {
		paths = append(paths, f.Name)
	}
	if !d.wait.Quiet {
		printFiles(s.Err, paths)
	}
	d.readCommit(s, paths)
	s.Warn(append(result.Warnings, differences...))
	d.source = result
	return &result.Spec, resolveImages(ctx, s, api, &d.images, name, &result.Spec, nil)
}
