package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const exampleList = "# a comment\r\nslow test\r\n\tp TestSlow\r\n"

// ended returns the events of a test that logs a message and ends.
func ended(test, action, message string) string {
	return fmt.Sprintf(`{"Action":"output","Package":"shoal/p","Test":%[1]q,"Output":"    a_test.go:7: %[3]s\n"}
{"Action":"output","Package":"shoal/p","Test":%[1]q,"Output":"--- the end\n"}
{"Action":%[2]q,"Package":"shoal/p","Test":%[1]q,"Elapsed":1}
`, test, action, message)
}

func TestOnlyListedSkipsPassAStrictRun(t *testing.T) {
	expected, err := parseSkips(exampleList)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ events, report string }{
		"listed":         {ended("TestSlow", "skip", "slow test: run more"), ""},
		"no test files":  {`{"Action":"skip","Package":"shoal/q"}` + "\n", ""},
		"no JSON":        {"text\n", ""},
		"another reason": {ended("TestSlow", "skip", "no engine"), "NOT TESTED: p TestSlow: no engine\n"},
		"another test":   {ended("TestNew", "skip", "slow test"), "NOT TESTED: p TestNew: slow test\n"},
		"a subtest":      {ended("TestSlow/a", "skip", "slow test"), "NOT TESTED: p TestSlow/a: slow test\n"},
		"no reason":      {ended("TestSlow", "skip", ""), "NOT TESTED: p TestSlow: \n"},
	} {
		for _, isStrict := range []bool{false, true} {
			var out, report strings.Builder
			events := ended("TestOther", "pass", "") + c.events
			w := watcher{out: &out, notTested: &report, expected: expected, isStrict: isStrict}
			err := w.watch(strings.NewReader(events))
			mustFail := isStrict && c.report != ""
			if report.String() != c.report || (err != nil) != mustFail {
				t.Errorf("%s, strict %t: reported %q, %v", name, isStrict, &report, err)
			}
			isUnchanged := out.String() == events
			if isUnchanged == mustFail || strings.Contains(out.String(), `"fail"`) != mustFail {
				t.Errorf("%s, strict %t: printed\n%s", name, isStrict, &out)
			}
		}
	}
}

func TestFailuresShowThePressure(t *testing.T) {
	var out strings.Builder
	w := watcher{out: &out, pressure: func() string { return describePressure("some avg10=91.20 avg60=7.00 avg300=1.68 total=7\n") }}
	err := w.watch(strings.NewReader(ended("TestA", "fail", "wrong")))
	beforeVerdict, _, _ := strings.Cut(out.String(), `"fail"`)
	if err != nil || !strings.Contains(beforeVerdict, "91% over 10 s, 7% over 1 min") {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestRunFails(t *testing.T) {
	for want, c := range map[string]struct{ list, command string }{
		"exit status 1":   {exampleList, "false"},
		"no test has run": {exampleList, "true"},
		"line 1":          {"\tp TestWithoutReason", "true"},
		"line 2":          {"reason\n\tTestWithoutDirectory", "true"},
	} {
		list := filepath.Join(t.TempDir(), "skips")
		if err := os.WriteFile(list, []byte(c.list), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := run(list, os.DevNull, true, []string{c.command}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestPackageMustRunItsTests(t *testing.T) {
	events := ended("TestA", "pass", "") + `{"Action":"output","Package":"shoal/p","Output":"PASS\n"}
{"Action":"pass","Package":"shoal/p"}
{"Action":"pass","Package":"shoal/q"}`
	w := watcher{out: io.Discard, isStrict: true}
	if err := w.watch(strings.NewReader(events)); err == nil || !strings.HasSuffix(err.Error(), "tests of shoal/q") {
		t.Errorf("got %v", err)
	}
}
