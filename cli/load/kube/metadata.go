package kube

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"shoal/api/appspec"
	"shoal/core/labelcheck"
	"shoal/internal/text/spelling"
)

// The holders of annotations, besides the kinds of objects.
const (
	anyObject   = "object itself"
	podTemplate = "pod template"
)

// annotationHolders returns the annotations of other projects that are honored, with what must have them.
func annotationHolders() map[string]string {
	holders := map[string]string{
		hookAnnotation: anyObject, weightAnnotation: anyObject, deletePolicyAnnotation: anyObject, resourcePolicyAnnotation: anyObject,
		appspec.OutputLogPolicyLabel: anyObject, defaultContainerAnnotation: podTemplate,
		tolerateUnreadyAnnotation: "Service", defaultClassAnnotation: "StorageClass",
	}
	for name := range strings.FieldsSeq(`rewrite-target use-regex ssl-redirect force-ssl-redirect auth-realm auth-secret auth-type
		whitelist-source-range allowlist-source-range backend-protocol affinity proxy-body-size proxy-read-timeout`) {
		holders[nginxPrefix+name] = "Ingress"
	}
	return holders
}

// intendedAnnotation returns the honored annotation that key is, or "". It allows only one typo,
// because other annotations of the same projects have similar names.
func intendedAnnotation(key string) string {
	for name := range annotationHolders() {
		if spelling.Distance(spelling.Fold(key), spelling.Fold(name)) <= 1 {
			return name
		}
	}
	return ""
}

// metadataCheck reports the labels and annotations that have no effect under their name or in their place.
type metadataCheck struct {
	format labelcheck.Format
	// inEffect are annotations in their right place. Charts often copy them to all objects.
	inEffect map[string]string
}

func (t *translator) checkMetadata() {
	all := newMetadataCheck(t.objects, t.workloads)
	for _, o := range t.objects {
		switch {
		case o.value == nil, o.isWorkload():
		case o.kind == claimKind:
			all.checkClaim(o.at("metadata"), o.meta)
		default:
			all.check(o.at("metadata"), o.meta, labelcheck.Other, anyObject, o.kind)
		}
	}
	for _, w := range t.workloads {
		own := newMetadataCheck(t.objects, []*workload{w})
		if w.kind == "Pod" {
			own.check(w.at("metadata"), w.meta, labelcheck.Service, anyObject, podTemplate)
			continue
		}
		own.check(w.at("metadata"), w.meta, labelcheck.Service, anyObject)
		own.check(w.at(strings.TrimSuffix(w.podSpec.path, "spec")+"metadata"), w.pod.ObjectMeta, labelcheck.Container, podTemplate)
		switch value := w.value.(type) {
		case *batchv1.CronJob:
			own.check(w.at("spec.jobTemplate.metadata"), value.Spec.JobTemplate.ObjectMeta, labelcheck.Other)
		case *appsv1.StatefulSet:
			for i, pvc := range value.Spec.VolumeClaimTemplates { // their volumes are always kept, as helm.sh/resource-policy asks
				own.checkClaim(w.at("spec").item("volumeClaimTemplates", i).at("metadata"), pvc.ObjectMeta)
			}
		}
	}
}

func newMetadataCheck(objects []*object, workloads []*workload) metadataCheck {
	service := map[string]string{}
	container := map[string]string{}
	inEffect := map[string]string{}
	holders := annotationHolders()
	record := func(holder string, annotations map[string]string) {
		for key, value := range annotations {
			if holders[key] == holder {
				inEffect[key] = value
			}
		}
	}
	for _, o := range objects {
		record(o.kind, o.meta.Annotations)
	}
	for _, w := range workloads {
		maps.Copy(service, w.meta.Annotations)
		maps.Copy(service, w.meta.Labels)
		maps.Copy(container, w.pod.Annotations)
		maps.Copy(container, w.pod.Labels)
		record(anyObject, w.meta.Annotations)
		record(podTemplate, w.pod.Annotations)
	}
	return metadataCheck{inEffect: inEffect, format: labelcheck.Format{
		labelcheck.Service:   {Name: "metadata.annotations of the workload", Labels: service},
		labelcheck.Container: {Name: "the annotations of the pod template", Labels: container},
		labelcheck.Claim:     {Name: "the annotations of a PersistentVolumeClaim or volumeClaimTemplate", Labels: annotationsOfClaims(objects)},
	}}
}

func annotationsOfClaims(objects []*object) map[string]string {
	annotations := map[string]string{}
	for _, o := range objects {
		switch value := o.value.(type) {
		case *corev1.PersistentVolumeClaim:
			maps.Copy(annotations, value.Annotations)
		case *appsv1.StatefulSet:
			for _, pvc := range value.Spec.VolumeClaimTemplates {
				maps.Copy(annotations, pvc.Annotations)
			}
		}
	}
	return annotations
}

// checkClaim is check for a claim, whose labels are not read.
func (c metadataCheck) checkClaim(f field, meta metav1.ObjectMeta) {
	c.checkSet(f.at("labels"), meta.Labels, labelcheck.Other, nil)
	c.checkSet(f.at("annotations"), meta.Annotations, labelcheck.Claim, []string{anyObject})
}

// check examines the metadata at f, which belongs to the given holders.
func (c metadataCheck) check(f field, meta metav1.ObjectMeta, place labelcheck.Place, holders ...string) {
	c.checkSet(f.at("labels"), meta.Labels, place, nil)
	c.checkSet(f.at("annotations"), meta.Annotations, place, holders)
}

func (c metadataCheck) checkSet(f field, set map[string]string, place labelcheck.Place, holders []string) {
	for _, found := range c.format.Check(place, set) {
		f.warn("%q is ignored; %s", found.Key, found.Advice)
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		want := intendedAnnotation(key)
		holder := annotationHolders()[want]
		switch {
		case want == "":
		case want != key:
			f.warn("%q is ignored; did you mean the annotation %q?", key, want)
		case !slices.Contains(holders, holder) && c.inEffect[key] != set[key]:
			f.warn("%q is ignored; move it to the annotations of the %s", key, holder)
		}
	}
}
