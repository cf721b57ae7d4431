package service

import (
	"fmt"
	"os"
	"strings"

	"github.com/docker/cli/pkg/kvfile"

	"shoal/internal/text/textfile"
)

// readEnvFiles reads files as docker's --env-file does. Its errors quote no line, which may have a password.
func readEnvFiles(names []string) (env []string, _ error) {
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(string(textfile.ToUTF8(data)), "\n") {
			variables, err := kvfile.ParseFromReader(strings.NewReader(line), os.LookupEnv)
			if err != nil {
				return nil, fmt.Errorf("%s: line %d is not NAME=VALUE in UTF-8, or is longer than 64 KiB: correct it", name, i+1)
			}
			env = append(env, variables...)
		}
	}
	return env, nil
}
