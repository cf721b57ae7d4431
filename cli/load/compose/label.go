package compose

import (
	"cmp"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/appspec"
	"shoal/core/labelcheck"
	"shoal/internal/text/spelling"
)

func labelFormat(service, container map[string]string) labelcheck.Format {
	return labelcheck.Format{
		labelcheck.Service:   {Name: "deploy.labels", Labels: service},
		labelcheck.Container: {Name: "the labels of the service, outside deploy", Labels: container},
		labelcheck.Volume:    {Name: "the labels of a top-level volume"},
	}
}

// checkServiceLabels reports the labels of a service that have no effect. container includes those of label_file.
func (c *converter) checkServiceLabels(p path, s types.ServiceConfig, container map[string]string) {
	if _, isService := c.p.Services[s.Name]; !isService {
		return // a pre_start hook repeats the labels of its service
	}
	service := cmp.Or(s.Deploy, &types.DeployConfig{}).Labels
	format := labelFormat(service, container)
	c.checkLabels(format, p.next("deploy", "labels"), labelcheck.Service, service)
	c.checkLabels(format, p.next("labels"), labelcheck.Container, container)
	c.checkLabels(format, p.next("annotations"), labelcheck.Other, s.Annotations)
	if s.Build != nil {
		c.checkLabels(format, p.next("build", "labels"), labelcheck.Other, s.Build.Labels)
	}
	for i, v := range s.Volumes {
		if v.Volume != nil {
			c.checkLabels(format, p.next("volumes").item(i).next("volume", "labels"), labelcheck.Volume, v.Volume.Labels)
		}
	}
}

// checkObjectLabels does the same for volumes, networks, secrets and configs.
func (c *converter) checkObjectLabels() {
	format := labelFormat(nil, nil)
	for key, v := range c.p.Volumes {
		c.checkLabels(format, at("volumes", key, "labels"), labelcheck.Volume, v.Labels)
	}
	for key, n := range c.p.Networks {
		c.checkLabels(format, at("networks", key, "labels"), labelcheck.Other, n.Labels)
	}
	for key, s := range c.p.Secrets {
		c.checkLabels(format, at("secrets", key, "labels"), labelcheck.Other, s.Labels)
	}
	for key, config := range c.p.Configs {
		c.checkLabels(format, at("configs", key, "labels"), labelcheck.Other, config.Labels)
	}
}

func (c *converter) checkLabels(format labelcheck.Format, p path, place labelcheck.Place, labels map[string]string) {
	for _, f := range format.Check(place, labels) {
		key := p.next(f.Key)
		line, isMapping := c.origin.exactly(key.parts())
		if !isMapping {
			line = c.origin.findText(p, f.Key)
		}
		c.report.notes = append(c.report.notes, finding{line, key, "ignored; " + f.Advice})
	}
	if c.in.rendered == nil {
		return
	}
	for key := range labels {
		if meant := spelling.Closest(key, []string{"helm.sh/hook", "helm.sh/hook-weight", appspec.OutputLogPolicyLabel}); meant != nil && meant[0] != key {
			c.note(p.next(key), "ignored; did you mean %q?", meant[0])
		}
	}
}
