package kube

import (
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

// reportOthers handles the kinds that are only inspected, and objects that nothing uses.
func (t *translator) reportOthers() {
	for _, o := range t.objects {
		switch v := o.value.(type) {
		case *rbacv1.RoleBinding:
			t.checkBinding(o, v.RoleRef)
		case *rbacv1.ClusterRoleBinding:
			t.checkBinding(o, v.RoleRef)
		case *rbacv1.Role, *rbacv1.ClusterRole:
			t.noteHarmless(o, noAPI)
		case *corev1.PersistentVolume:
			if !t.bound[o] {
				o.at("").warn("no effect: no PersistentVolumeClaim in these files matches it")
			}
		case *corev1.Secret, *corev1.ConfigMap:
			if !o.used && !o.hookCopy {
				o.at("").warn("no effect: no workload uses it")
			}
		}
	}
}
