package app

import (
	"encoding/csv"
	"errors"
	"strings"

	"shoal/cli/command"
	"shoal/cli/load/chart"
)

// addValueFlags adds Helm's flags that set values.
func addValueFlags(f *command.Flags, v *chart.ValueFlags) {
	f.Add((*fileList)(&v.Files), "list", "values,f", `Read values from YAML files, such as a.yaml,b.yaml, or from standard input with "-"`)
	f.Add((*repeated)(&v.Set), "list", "set", "Set values, such as a.b=1,c=true")
	f.Add((*repeated)(&v.SetString), "list", "set-string", "Set values as strings")
	f.Add((*repeated)(&v.SetFile), "list", "set-file", "Set values to the content of files, such as key=path")
	f.Add((*repeated)(&v.SetJSON), "list", "set-json", `Set values as JSON, such as ports=[80,443]`)
	f.Add((*repeated)(&v.SetLiteral), "list", "set-literal", "Set one string value without interpreting commas or backslashes")
}

// repeated collects each use of a flag unchanged, because Helm's parsers split the values.
type repeated []string

func (r *repeated) Set(value string) error { *r = append(*r, value); return nil }
func (r *repeated) String() string         { return strings.Join(*r, " ") }

// fileList collects paths that are separated by commas. As in Helm, the syntax is that of CSV.
type fileList []string

func (l *fileList) Set(value string) error {
	names, err := csv.NewReader(strings.NewReader(value)).Read()
	if err != nil {
		return errors.New(`must be FILE[,FILE]; put a name with a comma in double quotes`)
	}
	*l = append(*l, names...)
	return nil
}

func (l *fileList) String() string { return strings.Join(*l, ",") }
