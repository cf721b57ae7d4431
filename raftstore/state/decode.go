package state

import (
	jsonv1 "encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
)

// decodeOptions read what encoding/json writes. Its way of reporting errors is left
// out, because that validates the whole input in a separate pass.
//
//nolint:gochecknoglobals // immutable
var decodeOptions = jsonv2.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	jsonv1.ReportErrorsWithLegacySemantics(false),
	jsonv2.RejectUnknownMembers(true),
)

// decodeObject refuses a field that it does not know: a replica without it would differ.
func decodeObject(text []byte, into Object) error {
	err := jsonv2.Unmarshal(text, into, decodeOptions)
	semantic, ok := errors.AsType[*jsonv2.SemanticError](err)
	if ok && errors.Is(semantic.Err, jsonv2.ErrUnknownName) {
		return fmt.Errorf("unknown field %q: %w: upgrade this manager", semantic.JSONPointer.LastToken(), ErrNewer)
	}
	return err
}
