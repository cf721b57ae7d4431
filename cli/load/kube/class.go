package kube

import (
	"maps"
	"slices"
	"strings"

	storagev1 "k8s.io/api/storage/v1"

	"shoal/internal/text/shellword"
)

// classCommand returns the command that creates a StorageClass as a CSI class.
func classCommand(c *storagev1.StorageClass) string {
	const reserved = "csi.storage.k8s.io/" // Kubernetes does not pass these parameters to the driver
	words := []string{"shoal", "volume", "class", "create", "--driver", "csi", "--plugin", strings.ToLower(c.Provisioner)}
	for _, key := range slices.Sorted(maps.Keys(c.Parameters)) {
		isSecret := strings.HasPrefix(key, reserved) && strings.HasSuffix(key, "-secret-name")
		switch value := c.Parameters[key]; {
		case key == reserved+"fstype":
			words = append(words, "--fs-type", value)
		case isSecret && !slices.Contains(words, "--secret"): // a class has one for all calls
			words = append(words, "--secret", value)
		case !strings.HasPrefix(key, reserved):
			words = append(words, "--opt", key+"="+value)
		}
	}
	for _, option := range c.MountOptions {
		words = append(words, "--mount-opt", option)
	}
	return shellword.Join(append(words, c.Name))
}
