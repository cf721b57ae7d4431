package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	licenseFile = regexp.MustCompile(`(?i)^((un|apache-)?licen[sc]e|copying)([._-].*)?$`)
	noticeFile  = regexp.MustCompile(`(?i)^(notice|patents|copyright|third-party)(\.txt|\.md)?$`)
	// otherFile matches source code, and the licenses of documentation.
	otherFile = regexp.MustCompile(`\.(go|docs)$`)
)

// component is a module, the standard library, or a library whose files are embedded.
type component struct {
	root  string
	files map[string]bool // licenses and notices, relative to root
}

// components are components by name.
type components map[string]component

func findComponents(packages []goPackage) (components, error) {
	found := components{}
	for _, p := range packages {
		var err error
		switch {
		case p.Module == nil:
			err = found.add("The Go standard library", p.Root, p.Root)
		case p.Module.Main:
			err = found.addEmbedded(p)
		default:
			err = found.add(p.Module.Path+"@"+p.Module.Version, p.Module.Dir, p.Dir)
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// addEmbedded adds the libraries in the directories vendor/NAME of a package.
func (all components) addEmbedded(p goPackage) error {
	for _, file := range p.EmbedFiles {
		parent, rest, isVendored := strings.Cut("/"+file, "/vendor/")
		if !isVendored {
			continue
		}
		name, _, _ := strings.Cut(rest, "/")
		root := filepath.Join(p.Dir, parent, "vendor", name)
		if err := all.add(name, root, root); err != nil {
			return err
		}
	}
	return nil
}

// add looks in dir and its parents up to root, because modules keep copied code beside its own license.
func (all components) add(name, root, dir string) error {
	if _, isKnown := all[name]; !isKnown {
		all[name] = component{root: root, files: map[string]bool{}}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	relative, err := filepath.Rel(root, dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		isLegalText := licenseFile.MatchString(entry.Name()) || noticeFile.MatchString(entry.Name())
		if isLegalText && !entry.IsDir() && !otherFile.MatchString(entry.Name()) {
			all[name].files[filepath.Join(relative, entry.Name())] = true
		}
	}
	if relative == "." {
		return nil
	}
	return all.add(name, root, filepath.Dir(dir))
}
