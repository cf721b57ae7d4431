package chart

import (
	"encoding/json"
	"fmt"

	"shoal/api/appspec"
	"shoal/cli/localfile"
	"shoal/internal/text/redact"
	"shoal/internal/text/textfile"
)

// encryptedValues reads the files of values that are named *.age.
type encryptedValues struct {
	decrypt func([]byte) ([]byte, error) // nil without a key
	found   *sensitive
}

// parse is parseValues for a file that may be encrypted. All its texts are then sensitive.
func (e encryptedValues) parse(name string, data []byte) (values, error) {
	if !localfile.IsEncrypted(name) {
		return parseValues(name, textfile.ToUTF8(data))
	}
	if e.decrypt == nil {
		return nil, fmt.Errorf("%s: it is encrypted: pass --age-key", name)
	}
	plaintext, err := e.decrypt(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	parsed, err := parseValues(name, textfile.ToUTF8(plaintext))
	if err != nil { // it can quote a value
		return nil, fmt.Errorf("%s: it is no valid YAML mapping: decrypt it, and check its syntax", name)
	}
	e.found.addAll(parsed)
	return parsed, nil
}

// exposureWarnings names the services and configs, which viewers can read, that have a value from an encrypted file.
func (r *renderer) exposureWarnings() (warnings []string) {
	if len(r.decrypted) == 0 {
		return nil
	}
	mask := redact.ReplacerExcept(appspec.Hidden, r.out.Content.Names(), r.decrypted)
	check := func(kind, name, text string) {
		if mask.Replace(text) != text {
			const format = "%s %s has a value from an encrypted file, which 'shoal %[1]s inspect' shows: have the chart put it in a secret"
			warnings = append(warnings, fmt.Sprintf(format, kind, name))
		}
	}
	for _, service := range r.out.Content.Spec.Services {
		encoded, _ := json.Marshal(service) //nolint:errchkjson // it has only plain values
		check("service", service.Name, string(encoded))
	}
	for _, config := range r.out.Content.Spec.Configs {
		check("config", config.Name, string(config.Data))
	}
	return warnings
}
