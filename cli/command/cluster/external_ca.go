package cluster

import (
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/docker/docker/api/types/swarm"
)

const externalUsage = "External CA that signs node certificates, repeatable (format: protocol=cfssl,url=URL[,cacert=FILE][,profile=NAME])"

// externalCAs are CAs outside of the cluster, written as for docker swarm.
type externalCAs []*swarm.ExternalCA

func (e *externalCAs) Set(s string) error {
	fields, err := csv.NewReader(strings.NewReader(s)).Read()
	if err != nil {
		return err
	}
	ca := &swarm.ExternalCA{Protocol: swarm.ExternalCAProtocolCFSSL, Options: map[string]string{}}
	for _, field := range fields {
		key, word, ok := strings.Cut(field, "=")
		switch {
		case !ok || word == "":
			return fmt.Errorf("%q is not KEY=VALUE", field)
		case key == "protocol" && !strings.EqualFold(word, string(ca.Protocol)):
			return fmt.Errorf("unsupported protocol %q: must be cfssl", word)
		case key == "protocol":
		case key == "url":
			ca.URL = word
		case key == "cacert":
			data, err := os.ReadFile(word)
			if err != nil {
				return err
			}
			ca.CACert = string(data)
		case key == "profile" || key == "label":
			ca.Options[key] = word
		default:
			return fmt.Errorf("unknown option %q: must be protocol, url, cacert, profile or label", key)
		}
	}
	if ca.URL == "" {
		return errors.New("url= is missing")
	}
	*e = append(*e, ca)
	return nil
}
