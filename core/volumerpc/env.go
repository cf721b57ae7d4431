package volumerpc

import (
	"regexp"
	"strings"

	"shoal/internal/apierr"
	"shoal/internal/text/textfile"
)

// envLine matches NAME=VALUE as in a shell script: with export, quotes and a comment. Nothing is expanded.
var envLine = regexp.MustCompile(`^(?:export\s+)?([^\s=]+)=(?:"([^"]*)"|'([^']*)'|(.*?))(?:\s+#.*)?$`)

// ParseEnv reads Repository.Env from text. An error names the source, and does not quote the text.
func ParseEnv(text, source string) (env []string, _ error) {
	text = string(textfile.ToUTF8([]byte(text)))
	if strings.ContainsRune(text, 0) {
		return nil, apierr.Invalid("%s is not UTF-8 text; save it in that encoding", source)
	}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		parts := envLine.FindStringSubmatch(line)
		if parts == nil {
			return nil, apierr.Invalid("line %d of %s is not NAME=VALUE", i+1, source)
		}
		env = append(env, parts[1]+"="+strings.Join(parts[2:], ""))
	}
	return env, nil
}
