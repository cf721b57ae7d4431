package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/internal/jsonfield"
)

// releasedSchemas has the SHA-256 of testdata/schema/levelN.txt for each released
// level. Those files are never regenerated. Level 1 was listed from commit 14f17c6,
// level 2 from da7a03c, level 3 from d4eb018, level 4 from 927f90a, and level 5 from 7bf6328.
var releasedSchemas = map[int]string{
	1: "838e18abd7b09b72722dfeaa3d4d23ab77e47b037827d66fac090adb6c6c36b7",
	2: "6d30f52dd7e3b2984bca579bf4a6cb5dc5135a4e685768cd3b7e066ed7309ea1",
	3: "be1d19a0cb6ecc12658fd2feedb616909bca17b44bd4f4ce38992eb4ba8d7a83",
	4: "f127ec173e5f431f4bbb6e5ad3e44a4a43697f65af9f1a4a7cbe7d9d7490704c",
	5: "125e761de31aa726e2087269ed48dbd94692d2c76f441b7a73b5aa6e27ee2a2b",
}

func fieldsOf(k *kindInfo) []jsonfield.Field { return jsonfield.List(reflect.TypeOf(k.newObject())) }

// measuredLevel sets only f in an empty object and asks Change.Needs. A struct has
// the lowest level of its fields.
func measuredLevel(k *kindInfo, f jsonfield.Field) int {
	if children := jsonfield.List(f.Type); f.Type.Kind() == reflect.Struct && len(children) > 0 {
		level := Level + 1
		for _, child := range children {
			child.Index = slices.Concat(f.Index, child.Index)
			level = min(level, measuredLevel(k, child))
		}
		return level
	}
	o := k.newObject()
	setField(reflect.ValueOf(o), f.Index)
	return Put(o).Needs()
}

// releasedLevels returns the level of each field of a release, by its kind and path.
func releasedLevels(t *testing.T) map[string]int {
	t.Helper()
	levels := map[string]int{}
	for level := range releasedSchemas {
		text, err := os.ReadFile(fmt.Sprintf("testdata/schema/level%d.txt", level))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			words := strings.Fields(line)
			levels[words[0]+" "+words[1]] = level
		}
	}
	return levels
}

// TestSchema compares every stored JSON path, its type and its position with the list for its feature level:
// the one that has released it, or else the one that Change.Needs enforces.
func TestSchema(t *testing.T) {
	released := releasedLevels(t)
	lines := map[int][]string{}
	for _, k := range kinds {
		levels := map[string]int{"": k.level}
		for _, f := range fieldsOf(k) {
			if f.Embedded {
				continue
			}
			level, parent := measuredLevel(k, f), f.Path[:max(0, strings.LastIndex(f.Path, "."))]
			if level > levels[parent] && !omittedWhenZero(f) {
				t.Errorf("%s %s is written even when zero, which stops older managers: tag it omitzero", k.name, f.Path)
			}
			if other, ok := levels[f.Path]; ok && other != level {
				t.Errorf("%s %s collides with a field of an embedded struct", k.name, f.Path)
			}
			levels[f.Path] = level
			if first, isReleased := released[string(k.name)+" "+f.Path]; isReleased && level == api.OldestLevel {
				level = first
			}
			lines[level] = append(lines[level], schemaLine(k.name, f))
		}
	}
	for level := 1; level <= Level; level++ {
		path, got := fmt.Sprintf("testdata/schema/level%d.txt", level), strings.Join(lines[level], "\n")+"\n"
		sum, isReleased := releasedSchemas[level]
		advice := "run make golden"
		if isReleased {
			advice = `this level is released; give new fields a tag such as level:"6" with an unreleased level, and keep the old ones unchanged`
		} else if os.Getenv("UPDATE_GOLDEN") != "" {
			if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if (isReleased || level < Level) && fmt.Sprintf("%x", sha256.Sum256(want)) != sum {
			t.Errorf("%s does not match its checksum in releasedSchemas", path)
		}
		if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
			t.Errorf("%s: %s (-listed +stored):\n%s", path, advice, diff)
		}
	}
}

func omittedWhenZero(f jsonfield.Field) bool {
	tag, kind := f.Tag.Get("json"), f.Type.Kind()
	return strings.Contains(tag, ",omitzero") || strings.Contains(tag, ",omitempty") && kind != reflect.Struct && kind != reflect.Array
}

// FullObjects returns an object of every registered kind, with every field set that
// this version can store. The property tests draw from it.
func FullObjects() (objects []Object) {
	for _, k := range kinds {
		if k.level > Level {
			continue
		}
		o := k.newObject()
		for _, f := range fieldsOf(k) {
			if measuredLevel(k, f) <= Level {
				setField(reflect.ValueOf(o), f.Index)
			}
		}
		objects = append(objects, o)
	}
	return objects
}

func TestEveryTableIsRegistered(t *testing.T) {
	if len(kindByName) != len(kinds) {
		t.Error("two kinds have the same name")
	}
	for field, v := range reflect.ValueOf(newTables()).Fields() {
		if v.Kind() == reflect.Pointer && v.IsNil() {
			t.Errorf("tables.%s is missing from kinds", field.Name)
		}
	}
}

func TestSnapshotKeepsEveryKind(t *testing.T) {
	objects, before := FullObjects(), newTables()
	for _, o := range objects {
		before.of(o.Kind()).apply(Put(o))
	}
	var snapshot bytes.Buffer
	if err := newView(before, 1, nil).WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	after, _, err := readSnapshot(&snapshot, Level)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects {
		want, _ := json.Marshal(o)
		got, _ := json.Marshal(after.of(o.Kind()).lookup(o.Key()))
		if !bytes.Equal(got, want) {
			t.Errorf("%s was restored as %s, want %s", o.Kind(), got, want)
		}
	}
}

func TestEmptyDependsOnIsNotStored(t *testing.T) {
	r := &StackRevision{Stack: "shop"}
	r.Spec.Services = []api.ServiceSpec{{DependsOn: []api.Dependency{}}}
	text, err := json.Marshal(Stamp(newView(newTables(), 0, nil), []Change{Put(r)}, 1, time.Time{}))
	if err != nil || bytes.Contains(text, []byte("DependsOn")) {
		t.Errorf("stored %s, %v", text, err)
	}
}
