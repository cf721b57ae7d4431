package kube

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"shoal/api/volumespec"
	"shoal/manager/plan/deploy"
)

// annotatedClaims returns files with a claim s_data, and with a claim template s_data-db.
func annotatedClaims(metadata string) []string {
	claim := "metadata: {name: data, " + metadata + "}, spec: {}"
	return []string{
		pod("", "") + "{apiVersion: v1, kind: PersistentVolumeClaim, " + claim + "}",
		`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i, volumeMounts: [{name: data, mountPath: /d}]}]}},
  volumeClaimTemplates: [{` + claim + "}]}}",
	}
}

func TestAnnotationsProtectAClaim(t *testing.T) {
	const annotations = `annotations: {shoal.backup: '{to: offsite, schedule: "0 3 * * *", keep: 7}', shoal.standby: 'every: 1m',
  shoal.snapshots: "every: 1h\nkeep_daily: 2\n", shoal.failover: '{"max_loss": "5m"}', shoal.quiesce: 'pre: [sync]'}`
	for _, text := range annotatedClaims(annotations) {
		r := mustTranslate(t, text, Options{})
		got := r.Spec.Claims[0]
		want := got
		want.Backup = &volumespec.BackupPolicy{To: "offsite"}
		want.Backup.Schedule = "0 3 * * *"
		want.Backup.Keep = 7
		want.Snapshots = &volumespec.Schedule{Every: time.Hour, KeepDaily: 2}
		want.Standby = &volumespec.Standby{Every: time.Minute}
		want.Failover = &volumespec.Failover{MaxLoss: 5 * time.Minute}
		want.Quiesce = &volumespec.Quiesce{Pre: []string{"sync"}}
		if diff := cmp.Diff(want, got); diff != "" || len(r.Warnings) > 0 {
			t.Errorf("warnings %q; claim (-want +got):\n%s", r.Warnings, diff)
		}
	}
}

func TestProblemsNameTheAnnotationOfAClaim(t *testing.T) {
	for metadata, want := range map[string]string{
		`annotations: {shoal.backup: 'keep: many'}`:                     "metadata.annotations: shoal.backup.keep: ",
		`annotations: {shoal.backup: '{to: a, schedule: */5 * * * *}'}`: "metadata.annotations: shoal.backup: must be a YAML mapping",
		`annotations: {shoal.standby: 'every: soon'}`:                   `metadata.annotations: shoal.standby.every: invalid value "soon"`,
		`annotations: {shoal.standby: '{every: 1m, nod: a}'}`:           "shoal.standby.nod: unknown key; use every, node",
		`annotations: {shoal.standby: every=1m}`:                        "shoal.standby: must be a mapping with the keys every, node",
		`annotations: {shoal.standby: ''}`:                              "shoal.standby: must not be empty",
		`annotations: {shoal.failover: 'max_loss: 5m'}`:                 "metadata.annotations: shoal.failover: failover requires a standby",
		`annotations: {shoal.io/backups: x}`:                            `did you mean "shoal.backup"?`,
		`labels: {shoal.backup: x}`:                                     "move it to the annotations of a PersistentVolumeClaim",
	} {
		for _, text := range annotatedClaims(metadata) {
			r, err := translate(text, Options{})
			if err == nil {
				err = r.LocateError(deploy.CheckStack("s", &r.Spec))
			}
			if got := fmt.Sprint(err, r.Warnings); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %q", metadata, got, want)
			}
		}
	}
}

func TestPersistentVolumeCannotBeProtected(t *testing.T) {
	const volume = "\n---\n{apiVersion: v1, kind: PersistentVolume, metadata: {name: pv}, spec: {hostPath: {path: /srv}}}"
	_, err := translate(annotatedClaims("annotations: {shoal.standby: 'every: 1m'}")[0]+volume, Options{})
	if !strings.Contains(fmt.Sprint(err), "shoal.standby: shoal does not manage the data of PersistentVolume pv") {
		t.Error(err)
	}
}
