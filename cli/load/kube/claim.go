package kube

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/labels"

	"shoal/api/volumespec"
)

const (
	defaultClassAnnotation = "storageclass.kubernetes.io/is-default-class"
	legacyClassAnnotation  = "volume.beta.kubernetes.io/storage-class"
	noProvisioner          = "kubernetes.io/no-provisioner"
)

// claim is data that outlives a task.
type claim struct {
	mount  mount.Mount
	create bool          // a missing directory on the host is created
	local  bool          // a local PersistentVolume
	nodes  *nodeSelector // nil: any node
}

// readClaims binds each PersistentVolumeClaim to a PersistentVolume in the files, or else makes it a claim.
func (t *translator) readClaims() {
	for o, pvc := range each[corev1.PersistentVolumeClaim](t) {
		if source, pv := t.match(pvc); pv != nil {
			t.bound[source], t.claims[pvc.Name] = true, t.persistentVolume(source.at("spec"), pv)
			for _, name := range protectionsIn(pvc.Annotations) {
				o.at("metadata.annotations").refuse("%s: shoal does not manage the data of PersistentVolume %s: remove one of them", name, pv.Name)
			}
		} else {
			t.claims[pvc.Name] = t.addClaim(o, t.claimSpec(o.at(""), pvc.Name, pvc))
		}
	}
}

// claimNamed returns a PersistentVolumeClaim, or else the volume with that name in the cluster.
func (t *translator) claimNamed(user *object, name string) *claim {
	if c := t.claims[name]; c != nil {
		return c
	}
	t.out.Spec.ExternalVolumes = append(t.out.Spec.ExternalVolumes, name)
	t.out.sources["volume "+name] = cmp.Or(t.out.sources["volume "+name], user)
	return volumeNamed(name)
}

func volumeNamed(name string) *claim {
	return &claim{mount: mount.Mount{Type: mount.TypeVolume, Source: name, VolumeOptions: &mount.VolumeOptions{NoCopy: true}}}
}

func (t *translator) addClaim(o *object, c volumespec.Claim) *claim {
	if other := t.out.sources["volume "+c.Name]; other != nil {
		o.at("").refuse("%s %s also has a claim called %s: rename one", other.kind, other.meta.Name, c.Name)
	}
	t.out.Spec.Claims, t.out.sources["volume "+c.Name] = append(t.out.Spec.Claims, c), o
	return volumeNamed(c.Name)
}

func (t *translator) claimTemplate(w *workload, f field, pvc *corev1.PersistentVolumeClaim, retention appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy) *claim {
	if _, pv := t.match(pvc); pv != nil {
		f.refuse("cannot bind PersistentVolume %s: remove it, and register its directory with 'shoal volume register --class'", pv.Name)
	}
	c := t.claimSpec(f, pvc.Name+"-"+w.meta.Name, pvc)
	c.Per = volumespec.PerReplica
	policy := w.at("spec.persistentVolumeClaimRetentionPolicy")
	if retention.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType {
		c.OnScaleDown = volumespec.Delete
		policy.at("whenScaled").warn("scaling down moves the volumes of the removed replicas to the trash")
	}
	if retention.WhenDeleted == appsv1.DeletePersistentVolumeClaimRetentionPolicyType {
		c.OnDelete = volumespec.Delete
		policy.at("whenDeleted").warn("removing the service moves its volumes to the trash")
	}
	return t.addClaim(w.object, c)
}

func (t *translator) claimSpec(root field, name string, pvc *corev1.PersistentVolumeClaim) volumespec.Claim {
	s := &pvc.Spec
	f := root.at("spec")
	if s.VolumeName != "" {
		f.at("volumeName").refuse("PersistentVolume %s is not in these files, or has another claim: add it, or remove this field", s.VolumeName)
	}
	if s.Selector != nil && len(s.Selector.MatchLabels)+len(s.Selector.MatchExpressions) > 0 {
		f.at("selector").refuse("matches no PersistentVolume in these files: add one, or remove this field")
	}
	if s.StorageClassName != nil && className(pvc) == "" {
		f.at("storageClassName").warn("a new volume of the default class is used, where Kubernetes waits for a PersistentVolume")
	}
	annotations := root.at("metadata.annotations")
	c := readProtections(annotations, pvc.Annotations)
	c.Name = t.stack + "_" + name
	c.Labels = t.labels(pvc.Labels)
	c.Class = t.class(f.at("storageClassName"), className(pvc))
	c.Size = s.Resources.Requests.Storage().Value()
	c.Access = volumespec.SingleNode
	t.out.claimAnnotations[c.Name] = annotations
	for i, mode := range s.AccessModes {
		oneOf(f.item("accessModes", i), mode, corev1.ReadWriteOnce, corev1.ReadWriteOncePod, corev1.ReadWriteMany, corev1.ReadOnlyMany)
	}
	switch has := func(m corev1.PersistentVolumeAccessMode) bool { return slices.Contains(s.AccessModes, m) }; {
	case has(corev1.ReadWriteMany):
		c.Access = volumespec.Many
	case has(corev1.ReadWriteOncePod):
		c.Access = volumespec.SingleWriter
	case has(corev1.ReadOnlyMany) && !has(corev1.ReadWriteOnce):
		c.Access = volumespec.ReadOnly
	}
	return c
}

func className(pvc *corev1.PersistentVolumeClaim) string {
	return cmp.Or(valueOf(pvc.Spec.StorageClassName), pvc.Annotations[legacyClassAnnotation])
}

// class returns the volume class for the name of a StorageClass.
func (t *translator) class(f field, name string) string {
	for _, c := range each[storagev1.StorageClass](t) {
		if c.Name != name && (name != "" || c.Annotations[defaultClassAnnotation] != "true") {
			continue
		}
		if c.Provisioner == noProvisioner || strings.HasSuffix(c.Provisioner, "hostpath") || strings.Contains(c.Provisioner, "/local") {
			return volumespec.DefaultClass
		}
		if c.Provisioner != "" && !strings.Contains(c.Provisioner, "/") { // the name of a CSI driver has no slash
			f.warn("the claim uses the volume class %s; if that does not exist, deploy its driver with x-csi, then run: %s", c.Name, classCommand(c))
			return c.Name
		}
		f.warn("provisioner %s does not run here: the claim uses the volume class %s; see 'shoal volume class create'", c.Provisioner, c.Name)
		return c.Name
	}
	return name
}

// match returns the smallest unbound PersistentVolume that satisfies a claim, or nil.
func (t *translator) match(pvc *corev1.PersistentVolumeClaim) (source *object, best *corev1.PersistentVolume) {
	for o, pv := range each[corev1.PersistentVolume](t) {
		reserved := valueOf(pv.Spec.ClaimRef).Name
		switch {
		case t.bound[o]:
		case pvc.Spec.VolumeName == pv.Name, pvc.Spec.VolumeName == "" && reserved == pvc.Name:
			return o, pv
		case pvc.Spec.VolumeName != "" || reserved != "" || t.requested(pv) || !satisfies(o, pv, pvc):
		case best == nil || pv.Spec.Capacity.Storage().Cmp(*best.Spec.Capacity.Storage()) < 0:
			source, best = o, pv
		}
	}
	return source, best
}

// requested reports whether a claim asks for a PersistentVolume by name.
func (t *translator) requested(pv *corev1.PersistentVolume) bool {
	for _, pvc := range each[corev1.PersistentVolumeClaim](t) {
		if pvc.Spec.VolumeName == pv.Name {
			return true
		}
	}
	return false
}

func satisfies(o *object, pv *corev1.PersistentVolume, pvc *corev1.PersistentVolumeClaim) bool {
	unsupported := func(m corev1.PersistentVolumeAccessMode) bool { return !slices.Contains(pv.Spec.AccessModes, m) }
	return pv.Spec.StorageClassName == className(pvc) && !slices.ContainsFunc(pvc.Spec.AccessModes, unsupported) &&
		pv.Spec.Capacity.Storage().Cmp(*pvc.Spec.Resources.Requests.Storage()) >= 0 &&
		(pvc.Spec.Selector == nil || parseSelector(o.at(""), pvc.Spec.Selector).Matches(labels.Set(pv.Labels)))
}

func (t *translator) persistentVolume(f field, pv *corev1.PersistentVolume) *claim {
	var c *claim
	switch s := &pv.Spec; {
	case s.NFS != nil:
		c = t.nfs(pv.Name, s.NFS, s.MountOptions)
	case s.Local != nil:
		c = hostPath(f.at("local"), &corev1.HostPathVolumeSource{Path: s.Local.Path, Type: new(corev1.HostPathDirectory)})
		c.local = true
	default:
		c = hostPath(f.at("hostPath"), cmp.Or(s.HostPath, &corev1.HostPathVolumeSource{}))
	}
	if pv.Spec.NFS == nil && len(pv.Spec.MountOptions) > 0 {
		f.at("mountOptions").warn("no effect: only nfs volumes have mount options")
	}
	if required := valueOf(pv.Spec.NodeAffinity).Required; required != nil {
		c.nodes = &nodeSelector{f.at("nodeAffinity.required"), required.NodeSelectorTerms}
	} else if pv.Spec.NFS == nil {
		f.warn("each node has its own directory: add nodeAffinity to keep the tasks with the data")
	}
	return c
}

func hostPath(f field, s *corev1.HostPathVolumeSource) *claim {
	if !path.IsAbs(s.Path) {
		f.at("path").refuse("must be an absolute path")
	}
	kind := valueOf(s.Type)
	if kind == corev1.HostPathFileOrCreate {
		f.at("type").warn("the file is not created: it must exist on the node")
	}
	return &claim{
		mount:  mount.Mount{Type: mount.TypeBind, Source: path.Clean(s.Path)},
		create: kind == corev1.HostPathUnset || kind == corev1.HostPathDirectoryOrCreate,
	}
}

// nfs returns an engine volume for an export. Its name depends on the options, because the
// engine would keep using those of an existing volume.
func (t *translator) nfs(name string, s *corev1.NFSVolumeSource, mountOptions []string) *claim {
	const maxName = 128
	options := strings.Join(append([]string{"addr=" + s.Server}, mountOptions...), ",")
	if s.ReadOnly {
		options += ",ro"
	}
	c := volumeNamed(hashed(t.stack+"_"+name, options+s.Path, maxName))
	c.mount.VolumeOptions.Labels = t.labels()
	c.mount.VolumeOptions.DriverConfig = &mount.Driver{Name: "local", Options: map[string]string{"type": "nfs", "o": options, "device": ":" + s.Path}}
	return c
}
