package historytest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// kind is what a client asks for.
type kind string

const (
	read   kind = "read"
	create kind = "create"
	update kind = "update" // if the config is still as the client has read it
	remove kind = "remove"
)

// result is what an answer says of a question.
type result string

const (
	done    result = "done"
	refused result = "refused" // because of what is there
	never   result = "never"   // an error: it was not and will not be done
	unknown result = "unknown" // it may have been done, or may still be
	strange result = "strange" // no answer that the API gives
)

// operation is a question and its answer.
type operation struct {
	client         int
	key            string
	kind           kind
	old            string // of an update: the value it is to replace
	value          string // that is written, or was read; empty: no config
	call, answered int64
	result         result
}

func (o operation) String() string {
	return fmt.Sprintf("%6d-%-6d client %d %s %s old=%q value=%q: %s", o.call, o.answered, o.client, o.kind, o.key, o.old, o.value, o.result)
}

// judge says what an answer means.
func (o operation) judge(status int, body []byte, err error) result {
	switch {
	case err != nil, status == http.StatusGatewayTimeout:
		return unknown
	case status == http.StatusOK, status == http.StatusCreated, status == http.StatusNoContent:
		return done
	case status == http.StatusNotFound && o.kind != create,
		status == http.StatusConflict && o.kind == create,
		o.kind == update && strings.Contains(string(body), "update out of sequence"):
		return refused
	case status == http.StatusServiceUnavailable, strings.Contains(string(body), "does not have a leader"):
		return never
	default:
		return strange
	}
}

// step is the one copy that the cluster is compared with: a config is its value,
// or empty. It says whether an answer is right, and what is there afterwards.
func (o operation) step(is string) (right bool, then string) {
	possible, then := true, o.value
	switch o.kind {
	case read:
		return is == o.value, is
	case create:
		possible = is == ""
	case update:
		possible = is != "" && is == o.old
	case remove:
		possible, then = is != "", ""
	}
	switch {
	case o.result == refused:
		return !possible, is
	case !possible:
		return o.result == unknown, is // it was not done, or will be refused
	default:
		return true, then
	}
}

// Verdict is what Judge found.
type Verdict struct {
	Operations int
	Unknown    int // writes whose outcome nobody could tell
	Undecided  int // configs for which the time was too short
	Err        error
}

// Judge looks at each config for at most limit. An error shows all that was asked
// of a config whose answers no order explains.
func (h *History) Judge(limit time.Duration) Verdict {
	v := Verdict{Err: errors.Join(h.odd...)}
	byKey := map[string][]porcupine.Operation{}
	for _, op := range h.ops {
		switch {
		case op.result == never, op.result == strange, op.kind == read && op.result == unknown:
			continue // says nothing, and must have changed nothing
		case op.result == unknown:
			v.Unknown++
			op.answered = math.MaxInt64
		}
		v.Operations++
		byKey[op.key] = append(byKey[op.key], porcupine.Operation{ClientId: op.client, Input: op, Call: op.call, Return: op.answered})
	}
	for key, ops := range byKey {
		switch porcupine.CheckOperationsTimeout(model(), ops, limit) {
		case porcupine.Unknown:
			v.Undecided++
		case porcupine.Ok:
		case porcupine.Illegal:
			v.Err = errors.Join(v.Err, fmt.Errorf("no order explains the answers about %s: %s", key, unexplained(ops, limit)))
		}
	}
	return v
}

func model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) { return input.(operation).step(state.(string)) },
	}
}

// unexplained shows the end of the longest order that explains something, and
// what comes next and does not fit.
func unexplained(ops []porcupine.Operation, limit time.Duration) string {
	_, info := porcupine.CheckOperationsVerbose(model(), ops, limit)
	var longest []porcupine.Operation
	for _, order := range info.PartialLinearizationsOperations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	explained := map[any]bool{}
	var b strings.Builder
	for i, op := range longest {
		explained[op.Input] = true
		if i >= len(longest)-10 {
			fmt.Fprintf(&b, "\n%s", op.Input)
		}
	}
	b.WriteString("\nafter which none of these can follow:")
	slices.SortFunc(ops, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	rest := slices.DeleteFunc(ops, func(op porcupine.Operation) bool { return explained[op.Input] })
	for _, op := range rest[:min(10, len(rest))] {
		fmt.Fprintf(&b, "\n%s", op.Input)
	}
	return b.String()
}
