package filter

import (
	"fmt"
	"maps"
	"slices"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// leftovers are the names of what an emptied table has, and the batch may not need.
type leftovers struct {
	chains   map[string]bool
	sets     []string
	counters []string
}

// emptyTable removes all rules and elements, but keeps the chains and sets. A transaction is atomic, but the way of a
// packet is not. It could pass a new base chain before the commit and the old one after it, and so meet no rule. Or it
// could run the old rules after the commit, and find a deleted map empty.
func (b *batch) emptyTable() {
	b.conn.FlushTable(b.conn.AddTable(b.table))
	b.unused.chains = map[string]bool{}
	chains, err := ask(unix.NFT_MSG_GETCHAIN, unix.NFT_MSG_NEWCHAIN, unix.NLM_F_DUMP)
	if err != nil {
		b.note(fmt.Errorf("list chains: %w", err))
	}
	for _, m := range chains {
		if attr(m, unix.NFTA_CHAIN_TABLE) == TableName {
			b.unused.chains[attr(m, unix.NFTA_CHAIN_NAME)] = true
		}
	}
	b.unused.sets, err = namedSets()
	b.note(err)
	for _, name := range b.unused.sets {
		b.conn.FlushSet(&nftables.Set{Table: b.table, Name: name})
	}
	counts, err := ReadCounters()
	b.note(err)
	b.unused.counters = slices.Collect(maps.Keys(counts))
}

// namedSets leaves out the sets that belong to a rule.
func namedSets() (names []string, _ error) {
	sets, err := ask(unix.NFT_MSG_GETSET, unix.NFT_MSG_NEWSET, unix.NLM_F_DUMP, nl.NewRtAttr(unix.NFTA_SET_TABLE, nl.ZeroTerminated(TableName)))
	if err != nil && !isGone(err) {
		return nil, fmt.Errorf("list sets: %w", err)
	}
	for _, m := range sets {
		flags := attrBytes(m, unix.NFTA_SET_FLAGS) // big-endian
		isAnonymous := len(flags) == 4 && flags[3]&unix.NFT_SET_ANONYMOUS != 0
		if !isAnonymous {
			names = append(names, attr(m, unix.NFTA_SET_NAME))
		}
	}
	return names, nil
}

// recreateTable is for a table that cannot be emptied. Packets can pass unfiltered during its commit.
func (b *batch) recreateTable() {
	b.conn.DelTable(b.conn.AddTable(b.table)) // so that there is one to delete
	b.conn.AddTable(b.table)
}

// addChain creates a chain, or keeps the one with its name.
func (b *batch) addChain(c *nftables.Chain) *nftables.Chain {
	delete(b.unused.chains, c.Name)
	return b.conn.AddChain(c)
}

// removeUnused deletes what emptyTable has kept and build has not used.
func (b *batch) removeUnused(w Want) {
	for name := range b.unused.chains {
		b.conn.DelChain(&nftables.Chain{Table: b.table, Name: name})
	}
	for _, name := range b.unused.sets {
		if b.sets[name] == nil {
			b.conn.DelSet(&nftables.Set{Table: b.table, Name: name})
		}
	}
	b.removeCounters(without(b.unused.counters, w.Counters))
}
