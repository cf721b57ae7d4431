package filter

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"shoal/overlay/nlwatch"
)

// Watch calls notify whenever another program has changed rules, until ctx ends.
func (f *Filter) Watch(ctx context.Context, notify func()) error {
	return nlwatch.Repeat(ctx, f.log, f.watchOnce, notify)
}

// FirewallChanged reports whether a change since the last call may have affected the exceptions in the host's firewall.
func (f *Filter) FirewallChanged() bool { return f.firewallChanged.Swap(false) }

// Generation returns a number that changes with every change to nftables, by any program.
func Generation() (uint32, error) { return generation() }

// watchOnce reports transactions until ctx ends or the kernel has dropped some.
func (f *Filter) watchOnce(ctx context.Context, notify func()) error {
	comm, err := os.ReadFile("/proc/self/comm")
	if err != nil {
		return fmt.Errorf("read the name of this program: %w", err)
	}
	socket, err := nl.Subscribe(unix.NETLINK_NETFILTER, unix.NFNLGRP_NFTABLES)
	if err != nil {
		return fmt.Errorf("nftables: subscribe: %w", err)
	}
	self := strings.TrimSuffix(string(comm), "\n")
	defer f.firewallChanged.Store(true) // events may have been lost
	var current transaction
	return nlwatch.Receive(ctx, socket, func(messages []syscall.NetlinkMessage) {
		for _, m := range messages {
			if m.Header.Type != subsystem|unix.NFT_MSG_NEWGEN { // which ends a transaction
				current.add(m)
				continue
			}
			// The process ID in the message is that of a thread, in the host's PID namespace.
			program := attr(m.Data, unix.NFTA_GEN_PROC_NAME)
			if current.changesOurs && program != self && program != "" {
				f.tampered.Store(true)
			}
			if current.changesFirewall && program != self {
				f.firewallChanged.Store(true)
			}
			if current.mayHarm && program != self {
				notify()
			}
			current = transaction{}
		}
	})
}

// transaction summarizes the events of one change to the ruleset.
type transaction struct {
	changesOurs bool // a table of this package
	mayHarm     bool // also the exceptions in the host's firewall
	// changesFirewall leaves out the rules that the engine adds and removes for each network and published port.
	changesFirewall bool
}

func (t *transaction) add(m syscall.NetlinkMessage) {
	table := attr(m.Data, unix.NFTA_TABLE_NAME) // every kind of object has it as its first attribute
	isRoutine := table == "raw" && isContainerRule(m)
	t.changesOurs = t.changesOurs || table == TableName || table == ZonesName
	t.mayHarm = t.mayHarm || !isRoutine
	t.changesFirewall = t.changesFirewall || !isRoutine && !isEngineRule(m, table)
}

// isContainerRule matches what the engine does in the raw table for each container: it appends a rule, which cannot
// precede an exception, and later deletes that rule, which drops packets and so is no exception.
func isContainerRule(m syscall.NetlinkMessage) bool {
	switch m.Header.Type {
	case subsystem | unix.NFT_MSG_NEWRULE:
		return m.Header.Flags&unix.NLM_F_APPEND != 0
	case subsystem | unix.NFT_MSG_DELRULE:
		return drops(attrBytes(m.Data, unix.NFTA_RULE_EXPRESSIONS))
	default:
		return false
	}
}

// drops reports whether the last of a rule's expressions is the verdict drop.
func drops(expressions []byte) bool {
	list, err := nl.ParseRouteAttr(expressions)
	if err != nil || len(list) == 0 {
		return false
	}
	last := list[len(list)-1].Value
	if string(attrOf(last, unix.NFTA_EXPR_NAME)) != "immediate\x00" {
		return false
	}
	data := attrOf(attrOf(last, unix.NFTA_EXPR_DATA), unix.NFTA_IMMEDIATE_DATA)
	code := attrOf(attrOf(data, unix.NFTA_DATA_VERDICT), unix.NFTA_VERDICT_CODE)
	return len(code) == 4 && expr.VerdictKind(binary.BigEndian.Uint32(code)) == expr.VerdictDrop
}

func isEngineRule(m syscall.NetlinkMessage, table string) bool {
	isRule := m.Header.Type == subsystem|unix.NFT_MSG_NEWRULE || m.Header.Type == subsystem|unix.NFT_MSG_DELRULE
	chain := attr(m.Data, unix.NFTA_RULE_CHAIN)
	isEngineChain := strings.HasPrefix(chain, "DOCKER") && chain != "DOCKER-USER"
	return isRule && (isEngineChain || table == "nat" && chain == "POSTROUTING")
}
