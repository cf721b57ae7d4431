package state

import "reflect"

// The least that a map allocates: a header and one group of slots.
const (
	mapHeaderBytes = 48
	minMapSlots    = 8
)

// referencedBytes estimates the heap that v refers to, without v itself. Shared
// data counts once for each reference. Stored objects have no cycles.
func referencedBytes(v reflect.Value) (size int) {
	switch v.Kind() { //nolint:exhaustive // the other kinds refer to nothing
	case reflect.String:
		return v.Len()
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			return int(v.Elem().Type().Size()) + referencedBytes(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() { //nolint:modernize // Fields also builds each field's description, and this runs for every change
			// Unexported fields lead to data that all objects share, such as time zones.
			if field := v.Field(i); field.CanInterface() {
				size += referencedBytes(field)
			}
		}
	case reflect.Slice:
		return sliceBytes(v)
	case reflect.Map:
		return mapBytes(v)
	}
	return size
}

func sliceBytes(v reflect.Value) int {
	element := v.Type().Elem()
	size := v.Cap() * int(element.Size())
	if element.Kind() == reflect.Uint8 {
		return size
	}
	for i := range v.Len() {
		size += referencedBytes(v.Index(i))
	}
	return size
}

func mapBytes(v reflect.Value) int {
	if v.Len() == 0 {
		return 0
	}
	slotBytes := int(v.Type().Key().Size() + v.Type().Elem().Size())
	size := mapHeaderBytes + max(v.Len(), minMapSlots)*slotBytes
	for key, value := range v.Seq2() {
		size += referencedBytes(key) + referencedBytes(value)
	}
	return size
}
