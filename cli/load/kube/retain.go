package kube

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"shoal/api/appspec"
	"shoal/internal/text/yamlalias"
)

const (
	deletePolicyAnnotation   = "helm.sh/hook-delete-policy"
	resourcePolicyAnnotation = "helm.sh/resource-policy"
	claimKind                = "PersistentVolumeClaim"
	// earlierSource stands for the file of an object that the chart no longer renders.
	earlierSource = "an earlier revision"
)

func (o *object) holdsValues() bool { return o.kind == secretKind || o.kind == configMapKind }

func (o *object) isWorkload() bool {
	return slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Pod", "Job", "CronJob"}, o.kind)
}

func (o *object) hasPolicy(annotation, policy string) bool {
	policies := strings.Split(o.meta.Annotations[annotation], ",")
	return slices.ContainsFunc(policies, func(p string) bool { return strings.EqualFold(strings.TrimSpace(p), policy) })
}

// mayUse reports whether o is a workload or Ingress that has the name of another object in any field.
func (o *object) mayUse(other *object) bool {
	return (o.isWorkload() || o.kind == "Ingress") && bytes.Contains(o.raw, []byte(strconv.Quote(other.meta.Name)))
}

// remaining returns the objects that exist after each of the manifests has been deployed, by key.
// A delete policy spares an object that a service may use, which could not restart without it.
func remaining(manifests []File) map[string]*object {
	found := map[string]*object{}
	for _, f := range manifests {
		objects := decode(f, new(yamlalias.Budget))
		markHookCopies(objects)
		for _, o := range objects {
			needs := func(w *object) bool { return len(hookEvents(w)) == 0 && w.mayUse(o) }
			switch {
			case o.value == nil || o.hookCopy:
			case len(hookEvents(o)) > 0 && o.hasPolicy(deletePolicyAnnotation, "hook-succeeded") && !slices.ContainsFunc(objects, needs):
				delete(found, o.key())
			default:
				found[o.key()] = o
			}
		}
	}
	return found
}

// retain applies Helm's lifecycle to objects with data: a hook is written only at its events, and
// hooks and kept objects outlive the revisions that render them.
func (t *translator) retain() {
	var files []File
	for _, text := range t.Earlier {
		files = append(files, File{Name: earlierSource, Text: text})
	}
	earlier := remaining(files)
	for _, o := range t.objects {
		if old := earlier[o.key()]; old != nil && o.holdsValues() && o.value != nil && t.skipsHook(o) {
			t.keepContent(o, old)
		}
		if o.hasPolicy(resourcePolicyAnnotation, "keep") && len(hookEvents(o)) == 0 && (o.isWorkload() || o.kind == "Service") {
			o.at("metadata.annotations." + resourcePolicyAnnotation).warn(
				"no effect: an uninstall, or a revision without it, removes it; to keep it, install it as a release of its own")
		}
		delete(earlier, o.key())
	}
	for _, key := range slices.Sorted(maps.Keys(earlier)) {
		if old := earlier[key]; t.outlives(old) {
			old.carried, old.used = true, true
			t.objects, t.out.retained = append(t.objects, old), append(t.out.retained, old)
		}
	}
}

// skipsHook reports whether an object is a hook that an earlier operation wrote, and this one does not.
func (t *translator) skipsHook(o *object) bool {
	if o.isHookFor(appspec.PreUpgrade, appspec.PostUpgrade) {
		return t.Upgrade && t.NoHooks
	}
	return t.Upgrade && o.isHookFor(appspec.PreInstall, appspec.PostInstall)
}

// outlives reports whether an object that is no longer rendered stays in the release.
func (t *translator) outlives(old *object) bool {
	hook := old.isHookFor(appspec.PreInstall, appspec.PostInstall, appspec.PreUpgrade, appspec.PostUpgrade)
	switch {
	case !hook && !old.hasPolicy(resourcePolicyAnnotation, "keep"):
		return false
	case old.kind == claimKind: // the volume stays in any case, until the user removes it
		return slices.ContainsFunc(t.objects, func(w *object) bool { return w.mayUse(old) })
	}
	return old.holdsValues() && len(t.clusterValues(old.kind, old.meta.Name).data) == 0 // the user may have replaced it
}

// keepContent gives an object the stored values. It adds new keys, which new workloads may need.
func (t *translator) keepContent(o, old *object) {
	data := dataOf(o)
	maps.Copy(data, dataOf(old))
	if maps.EqualFunc(data, dataOf(o), bytes.Equal) {
		return
	}
	t.noteSecret(o) // the notes may have the discarded values
	switch v := o.value.(type) {
	case *corev1.Secret:
		v.Data, v.StringData = data, nil
	case *corev1.ConfigMap:
		v.Data, v.BinaryData = map[string]string{}, map[string][]byte{}
		for key, value := range data {
			if utf8.Valid(value) {
				v.Data[key] = string(value)
			} else {
				v.BinaryData[key] = value
			}
		}
	}
	o.at("").warn("keeps its stored values, because it is a hook that this upgrade does not run")
	t.out.retained = append(t.out.retained, o)
}

// WithRetained returns the text of the translated files with what was retained of earlier revisions.
// A release stores this text, so that the objects outlast its history.
func (r *Result) WithRetained(manifest string) (string, error) {
	for _, o := range r.retained {
		if o.value == nil { // skipped because of its kind
			continue
		}
		text, err := yaml.Marshal(o.value)
		if err != nil {
			return "", fmt.Errorf("encode %s %s: %w", o.kind, o.meta.Name, err)
		}
		// Replacing is safe only for a whole document that occurs once. Otherwise, the last definition counts.
		if !o.carried && !o.inList && strings.Count(manifest, o.file.Text) == 1 && !o.repeated {
			manifest = strings.Replace(manifest, o.file.Text, "\n"+string(text), 1)
		} else {
			manifest += "---\n# Source: " + earlierSource + "\n" + string(text)
		}
	}
	return manifest, nil
}
