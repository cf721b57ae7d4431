package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/cli/command"
)

const maxConfigBytes = 1 << 20

// loadConfig sets the flags that were not given from the configuration file. The default file may be absent.
func loadConfig(path string, f *command.Flags) error {
	data, err := readConfig(path)
	if errors.Is(err, fs.ErrNotExist) && !f.Changed("config-file") {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the configuration file: %w", err)
	}
	return applyConfig(path, data, f)
}

func readConfig(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxConfigBytes+1))
	if len(data) > maxConfigBytes {
		return nil, fmt.Errorf("%s is larger than 1 MiB", path)
	}
	return data, err
}

// parseConfig returns the keys and values of all documents, alternating.
func parseConfig(path string, data []byte) (pairs []*yaml.Node, err error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return pairs, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		for _, root := range document.Content {
			if root.Kind != yaml.MappingNode && root.ShortTag() != "!!null" {
				return nil, fmt.Errorf(`%s:%d: expected settings such as "log-level: debug"`, path, root.Line)
			}
			pairs = append(pairs, root.Content...)
		}
	}
}

func applyConfig(path string, data []byte, f *command.Flags) error {
	pairs, err := parseConfig(path, data)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(pairs, 2) {
		key, value := pair[0], pair[1]
		if seen[key.Value] {
			return fmt.Errorf("%s:%d: %s: set twice; remove one", path, key.Line, key.Value)
		}
		seen[key.Value] = true
		if err := applySetting(f.Find(key.Value), value); err != nil {
			return fmt.Errorf("%s:%d: %s: %w", path, key.Line, key.Value, err)
		}
	}
	return nil
}

func applySetting(flag *command.Flag, value *yaml.Node) error {
	switch {
	case flag == nil:
		return errors.New("unknown setting; see 'shoal daemon --help' for the names")
	case flag.Name == "config-file" || flag.Name == "moved":
		return errors.New("only allowed as a flag")
	case flag.Changed:
		return nil
	}
	values := []*yaml.Node{value}
	if _, list := flag.Value.(*tlsNames); list && value.Kind == yaml.SequenceNode {
		values = value.Content
	}
	for _, v := range values {
		if v.Kind != yaml.ScalarNode || v.ShortTag() == "!!null" {
			return errors.New("expected a single value")
		}
		if err := flag.Value.Set(v.Value); err != nil {
			return fmt.Errorf("invalid value %q: %w", v.Value, err)
		}
		flag.Changed = true
	}
	return nil
}

// setting is a daemon flag that init, join or restore was given.
type setting struct {
	name, value string
	configured  string // its value in the configuration file; empty if it has none
}

// settings returns what must be stored for a daemon under systemd. The cluster addresses are
// not among them, because they are part of the request and of the node's record.
func (d *daemonFlags) settings(given, configured *command.Flags) []setting {
	var list []setting
	for _, name := range []string{"state-dir", "engine", "gossip-port"} {
		if given.Changed(name) {
			list = append(list, setting{name: name, value: given.Find(name).String()})
		}
	}
	if d.socket != command.DefaultSocket || configured.Changed("socket") {
		list = append(list, setting{name: "socket", value: d.socket})
	}
	for i, s := range list {
		if configured.Changed(s.name) {
			list[i].configured = configured.Find(s.name).String()
		}
	}
	return list
}

// addSettings returns the configuration with the settings appended. It never changes a value
// that the file or the unit already has.
func addSettings(config []byte, unit string, settings []setting) ([]byte, error) {
	for _, s := range settings {
		inUnit := unitFlag(unit, s.name)
		switch {
		case inUnit != "" && inUnit != s.value:
			return nil, fmt.Errorf("shoal.service sets --%s to %s, not %s: use that value, or run 'systemctl edit --full shoal'", s.name, inUnit, s.value)
		case inUnit != "" || s.configured == s.value:
			continue
		case s.configured != "":
			return nil, fmt.Errorf("%s sets %s to %s, not %s: use that value, or edit the file", defaultConfigFile, s.name, s.configured, s.value)
		}
		if len(config) > 0 && !strings.HasSuffix(string(config), "\n") {
			config = append(config, '\n')
		}
		config = fmt.Appendf(config, "%s: %q\n", s.name, s.value)
		_, f := newDaemonFlags()
		if err := applyConfig(defaultConfigFile, config, f); err != nil || !f.Changed(s.name) { // JSON, for example
			return nil, fmt.Errorf("cannot add %s to %s: set it there instead of using the flag", s.name, defaultConfigFile)
		}
	}
	return config, nil
}
