package kube

import (
	"fmt"
	"strings"
	"testing"
)

func TestCSIClass(t *testing.T) {
	const text = `
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: cloud}, provisioner: csi.example.com,
 parameters: {csi.storage.k8s.io/fstype: xfs, csi.storage.k8s.io/node-publish-secret-name: key, tier: very fast}, mountOptions: [noatime]}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {storageClassName: cloud, volumeMode: Filesystem}}
---
`
	const want = "shoal volume class create --driver csi --plugin csi.example.com --fs-type xfs --secret key --opt 'tier=very fast' --mount-opt noatime cloud"
	user := pod("volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]", "")
	r := mustTranslate(t, user+"\n---"+text, Options{})
	if r.Spec.Claims[0].Class != "cloud" || !strings.Contains(fmt.Sprint(r), want) {
		t.Errorf("got %+v", r)
	}
	for refusal, objects := range map[string]string{
		"only file systems":        strings.Replace(text, "Filesystem", "Block", 1),
		"--plugin csi.example.com": "\n{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: csi.example.com}}",
	} {
		if _, err := translate(user+"\n---"+objects, Options{}); !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("got %v, want %q", err, refusal)
		}
	}
}
