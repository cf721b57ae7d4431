package filter

import (
	"fmt"

	"github.com/google/nftables"
)

// copyTable has the policies while the main table is replaced. That transaction is atomic, but a packet is not: it can
// pass a new base chain just before that gets its rules, and the old one just after that has lost them.
func copyTable() *nftables.Table {
	return &nftables.Table{Name: TableName + "_policies", Family: nftables.TableFamilyINet}
}

// commitKeepingPolicies commits a batch that replaces the table.
func (f *Filter) commitKeepingPolicies(b *batch) error {
	removeCopy := func() { b.conn.DelTable(b.conn.AddTable(copyTable())) }
	if len(f.want.Policies) == 0 {
		removeCopy() // of a daemon that was killed
		return f.commit(b)
	}
	if err := copyPolicies(f.want); err != nil {
		return fmt.Errorf("nftables: create table %s: %w", copyTable().Name, err)
	}
	if err := f.commit(b); err != nil {
		return err
	}
	removeCopy()
	return f.commit(b)
}

func copyPolicies(w Want) error {
	conn, err := dial()
	if err != nil {
		return err
	}
	b := newBatch(conn)
	b.table = copyTable()
	b.reset(w)
	for _, p := range w.Policies {
		b.addTarget(policyTarget(p))
	}
	b.enforcePolicies(w)
	if b.err != nil {
		return b.err
	}
	return conn.Flush()
}
