package enroll

import (
	"errors"
	"os"

	"shoal/internal/net/pki"
	"shoal/node/address"
	"shoal/node/statedir"
)

// A worker that leaves keeps who it was. If its machine joins the same cluster again
// it is the same node, with the id and the labels by which users know it, unless
// they have removed it meanwhile.

// KeepIdentity writes down who this node was. A manager is not kept: it forgets the
// log that it has voted by, and must not be taken for one that has it.
func KeepIdentity(dir statedir.Dir, own *pki.Credential, was *statedir.Record) error {
	at := dir.Earlier()
	if err := os.RemoveAll(string(at)); err != nil {
		return err
	}
	if own == nil || own.Identity().Role != pki.RoleWorker {
		return nil
	}
	keyPEM, err := own.KeyPEM()
	if err != nil {
		return err
	}
	if _, _, err := writeCredential(at, keyPEM, own.CertPEM(), own.RootPEM()); err != nil {
		return err
	}
	r := statedir.Record{
		Version: statedir.RecordVersion, NodeID: was.NodeID, ClusterID: was.ClusterID,
		Listen: was.Listen, Advertise: was.Advertise, Machine: was.Machine,
	}
	return r.Save(at.Record())
}

// returning is who this machine was in the cluster that a token is of; nil: nobody,
// or what it has is a copy of another machine's.
func (e Enrollment) returning(token pki.Token) *pki.Credential {
	at := e.Dir.Earlier()
	r, err := statedir.LoadRecord(at.Record())
	if err != nil || !sameMachine(r, e.Machine, address.IsLocal(r.Advertise)) {
		return nil
	}
	key, _, keyErr := statedir.LoadDataKey(at.DataKey(), nil)
	own, err := pki.LoadCredential(at.CertDir(), key)
	if err = errors.Join(keyErr, err); err != nil {
		e.Log.Warn("cannot read the previous node identity; joining as a new node", "was", r.NodeID, "error", err)
		return nil
	}
	root, err := pki.ParseCert(own.RootPEM())
	if err != nil || pki.Digest(root) != token.Digest {
		return nil // another cluster
	}
	return own
}

// sameMachine reports whether r was written on the machine here. One without a name
// is known by the address that it had.
func sameMachine(r *statedir.Record, here string, local bool) bool {
	if r.Machine == "" || here == "" {
		return local
	}
	return r.Machine == here
}
