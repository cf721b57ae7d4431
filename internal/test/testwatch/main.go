// Testwatch runs a "go test -json" command and passes its events on. It adds the CPU pressure to each failure, and
// reports each skipped test that is not in the list of expected skips. With -strict, such a test fails.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
)

func main() {
	list := flag.String("expected", "", "`file` with the expected skips")
	log := flag.String("log", os.DevNull, "`file` to which all other skips are appended")
	isStrict := flag.Bool("strict", false, "fail on those skips")
	flag.Parse()
	if err := run(*list, *log, *isStrict, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "testwatch:", err)
		os.Exit(1)
	}
}

func run(list, log string, isStrict bool, command []string) error {
	if len(command) == 0 {
		return errors.New("give a command, such as go test -json")
	}
	text, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	expected, err := parseSkips(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", list, err)
	}
	notTested, err := os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer notTested.Close()

	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	w := watcher{out: os.Stdout, notTested: io.MultiWriter(notTested, os.Stdout), list: list, expected: expected, isStrict: isStrict, pressure: pressure}
	err = w.watch(events)
	_, _ = io.Copy(io.Discard, events) // lets the command end after an error
	return errors.Join(err, cmd.Wait())
}
