package figures

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"shoal/api/usage"
	"shoal/cli/format"
)

const (
	none    = "-"
	unknown = "unknown"
)

type serviceRow struct {
	ID, Name                                string
	CPU, CPUPeak                            string
	Memory, MemoryPeak, PeakAt, MemoryLimit string
	Requests, Failed, P95                   string
}

// WriteServices prints `service top --since`. The format "json" prints the API's objects.
func WriteServices(w io.Writer, template string, services []usage.ServiceFigures) error {
	if template == "json" {
		return format.Write(w, format.Table{}, template, false, services)
	}
	rows := make([]serviceRow, len(services))
	for i, s := range services {
		rows[i] = serviceRowOf(s)
	}
	return format.Write(w, format.Table{
		Default: "{{.Name}}\t{{.CPU}}\t{{.CPUPeak}}\t{{.Memory}}\t{{.MemoryPeak}}\t{{.PeakAt}}\t{{.MemoryLimit}}\t{{.Requests}}\t{{.Failed}}\t{{.P95}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NAME", "CPU": "CPU/TASK", "CPUPeak": "PEAK", "Memory": "MEMORY/TASK", "MemoryPeak": "PEAK", "PeakAt": "PEAK AT",
			"MemoryLimit": "LIMIT", "Requests": "REQUESTS", "Failed": "FAILED", "P95": "P95",
		},
	}, template, false, rows)
}

func serviceRowOf(s usage.ServiceFigures) serviceRow {
	row := serviceRow{
		ID: s.ID, Name: s.Name, CPU: none, CPUPeak: none, Memory: none, MemoryPeak: none, PeakAt: none, MemoryLimit: none,
		Requests: none, Failed: none, P95: none,
	}
	if s.Mean != nil && s.Peak != nil {
		row.CPU = cpus(s.Mean.NanoCPUs)
		row.CPUPeak = cpus(s.Peak.NanoCPUs)
		row.Memory = size(s.Mean.MemoryBytes)
		row.MemoryPeak = size(s.Peak.MemoryBytes)
		row.PeakAt = s.PeakAt.Local().Format(minuteLayout)
	}
	if s.Limit.MemoryBytes > 0 {
		row.MemoryLimit = size(s.Limit.MemoryBytes)
	}
	if r := s.Requests; r != nil {
		row.Requests = strconv.FormatInt(r.Count, 10)
		row.Failed = failed(r.Failures, r.Count)
		row.P95 = latency(r.P95)
	}
	return row
}

type nodeRow struct {
	ID, Name, Tasks, CPU, Memory                           string
	HostCPU, HostCPUPeak, HostMemory, HostMemoryPeak, Disk string
}

// WriteNodes prints `node top --since`. The format "json" prints the API's objects.
func WriteNodes(w io.Writer, template string, nodes []usage.NodeFigures) error {
	if template == "json" {
		return format.Write(w, format.Table{}, template, false, nodes)
	}
	rows := make([]nodeRow, len(nodes))
	for i, n := range nodes {
		rows[i] = nodeRowOf(n)
	}
	return format.Write(w, format.Table{
		Default: "{{.Name}}\t{{.Tasks}}\t{{.CPU}}\t{{.Memory}}\t{{.HostCPU}}\t{{.HostCPUPeak}}\t{{.HostMemory}}\t{{.HostMemoryPeak}}\t{{.Disk}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NODE", "Tasks": "TASKS", "CPU": "CPU", "Memory": "MEMORY", "HostCPU": "HOST CPU", "HostCPUPeak": "PEAK",
			"HostMemory": "HOST MEMORY", "HostMemoryPeak": "PEAK", "Disk": "DISK PEAK",
		},
	}, template, false, rows)
}

func nodeRowOf(n usage.NodeFigures) nodeRow {
	row := nodeRow{
		ID: n.ID, Name: n.Name, Tasks: unknown, CPU: unknown, Memory: unknown,
		HostCPU: unknown, HostCPUPeak: unknown, HostMemory: unknown, HostMemoryPeak: unknown, Disk: unknown,
	}
	if t := n.Tasks; t != nil {
		row.Tasks = strconv.FormatFloat(t.Replicas, 'f', 1, 64)
		row.CPU = cpus(t.Mean.NanoCPUs)
		row.Memory = size(t.Mean.MemoryBytes)
	}
	if h := n.Host; h != nil {
		row.HostCPU = share(cpus, h.Mean.NanoCPUs, h.Capacity.NanoCPUs)
		row.HostCPUPeak = share(cpus, h.Peak.NanoCPUs, h.Capacity.NanoCPUs)
		row.HostMemory = share(size, h.Mean.MemoryBytes, h.Capacity.MemoryBytes)
		row.HostMemoryPeak = share(size, h.Peak.MemoryBytes, h.Capacity.MemoryBytes)
		row.Disk = share(size, h.DiskUsed, h.DiskTotal)
	}
	return row
}

func cpus(nano int64) string {
	return strings.TrimSuffix(strconv.FormatFloat(float64(nano)/1e9, 'f', 3, 64), "0")
}

func size(bytes int64) string { return units.BytesSize(float64(bytes)) }

func share(text func(int64) string, part, whole int64) string {
	if whole == 0 {
		return unknown
	}
	return fmt.Sprintf("%s (%.0f%%)", text(part), 100*float64(part)/float64(whole))
}
