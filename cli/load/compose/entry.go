package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	posix "path"
	"regexp"
	"slices"
	"strconv"

	"github.com/compose-spec/compose-go/v2/format"
	"github.com/compose-spec/compose-go/v2/types"
)

// maxCommand bounds what is split into words, which takes time with the square
// of a word's length.
const maxCommand = 32 << 10

// entries checks what compose-go reads without saying where it failed, and what
// it drops without a word: of two entries for one place it keeps the last.
func (s *scan) entries(src *source, value map[string]any) {
	for own, service := range workloads(value) {
		for _, key := range []string{"command", "entrypoint"} {
			if text, _ := service[key].(string); len(text) > maxCommand {
				p := own.next(key)
				s.fail(src, p, src.lines[p], "command is longer than %d bytes: move the script to a config", maxCommand)
			}
		}
		for key, place := range map[string]func(any) (string, error){
			"ports": s.portOf, "expose": s.portOf, "volumes": targetOf, "secrets": fileOf, "configs": fileOf,
		} {
			p, seen := own.next(key), map[string]bool{}
			for i, e := range list(service[key]) {
				where, err := place(e)
				line := src.lines[p.item(i)]
				switch {
				case err != nil:
					s.fail(src, p.item(i), line, "%v", err)
				case where != "" && seen[where]:
					s.fail(src, p.item(i), line, "%s is listed twice: remove one", where)
				}
				seen[where] = true
			}
		}
		s.publishedTwice(src, own.next("ports"), list(service["ports"]))
	}
}

// publishedTwice refuses two targets for one port within a file. After the merge, they
// could not be told from a later file that replaces the target.
func (s *scan) publishedTwice(src *source, p path, entries []any) {
	if len(s.in.files) == 1 || s.ports > maxPorts {
		return // checkPorts and portOf report these
	}
	targets := map[string]uint32{}
	for i, entry := range entries {
		for _, port := range portsOf(src, p.item(i), entry) {
			id := port.Published + "/" + cmp.Or(port.Protocol, "tcp")
			if target, seen := targets[port.HostIP+" "+id]; seen && target != port.Target && port.Published != "" {
				s.fail(src, p, src.lines[p.item(i)], "port %s is published twice: remove one", id)
				return
			}
			targets[port.HostIP+" "+id] = port.Target
		}
	}
}

// portsOf returns the ports of an entry, or none if it is invalid.
func portsOf(src *source, p path, entry any) []types.ServicePortConfig {
	if short, ok := entry.(string); ok {
		ports, _ := types.ParsePortConfig(short)
		return ports
	}
	field := func(key string) string { return src.texts[p.next(key)] }
	target, _ := strconv.ParseUint(field("target"), 10, 16)
	return []types.ServicePortConfig{{HostIP: field("host_ip"), Published: field("published"), Protocol: field("protocol"), Target: uint32(target)}}
}

// maxPorts is for all services of all files: telephony publishes 10,001.
const maxPorts = 12_000

func (s *scan) portOf(entry any) (string, error) {
	text, ok := entry.(string)
	if !ok {
		return "", nil
	}
	most := 1
	for _, m := range regexp.MustCompile(`(\d{1,6})-(\d{1,6})`).FindAllStringSubmatch(text, -1) {
		first, _ := strconv.Atoi(m[1])
		last, _ := strconv.Atoi(m[2])
		most = max(most, last-first+1)
	}
	if s.ports += most; s.ports > maxPorts {
		return "", fmt.Errorf("more than %d ports: publish fewer", maxPorts)
	}
	_, err := types.ParsePortConfig(text)
	return "", err
}

func targetOf(entry any) (string, error) {
	switch e := entry.(type) {
	case string:
		v, err := format.ParseVolume(e)
		return posix.Clean(v.Target), err
	case map[string]any:
		if source, _ := e["source"].(string); e["type"] == types.VolumeTypeBind && source == "" {
			return "", errors.New("a bind mount requires a source: specify the host path")
		}
		target, _ := e["target"].(string)
		return posix.Clean(target), nil
	}
	return "", nil
}

func fileOf(entry any) (string, error) {
	switch e := entry.(type) {
	case string:
		return e, nil
	case map[string]any:
		source, _ := e["source"].(string)
		if target, _ := e["target"].(string); target != "" {
			return target, nil
		}
		return source, nil
	}
	return "", nil
}

// chains follows what services extend to its end.
func (s *scan) chains() {
	if len(s.report.problems) > 0 {
		return
	}
	for _, src := range s.origin.sources {
		if src.extended {
			continue
		}
		for _, own := range slices.Sorted(maps.Keys(src.extends)) {
			s.chain(src, own)
			if err := s.expanded.err(); err != nil {
				p := own.next("extends")
				s.fail(src, p, s.nearest(src, p), "%v", err)
				return
			}
		}
	}
}

func (s *scan) chain(start *source, own path) {
	p := own.next("extends")
	const longest = 50
	seen := map[base]bool{}
	for src, service := start, own; ; {
		b, ok := src.extends[service]
		if !ok {
			return
		}
		here := base{src.abs, service}
		if seen[here] {
			s.fail(start, p, s.nearest(start, p), "service %s has a circular extends: remove one extends", service.last())
			return
		}
		if seen[here] = true; len(seen) > longest {
			s.fail(start, p, s.nearest(start, p), "extends is nested more than %d levels deep", longest)
			return
		}
		if b.file != "" {
			src = s.origin.read(b.file)
		}
		if src == nil {
			return
		}
		if service = b.workload; src.lines[service] == 0 {
			if src.lines["include"] == 0 { // else it may come from there
				s.fail(start, p, s.nearest(start, p), "service %s not found in %s", service.last(), src.file)
			}
			return
		}
		s.expanded.add(src.sizes[service])
	}
}
