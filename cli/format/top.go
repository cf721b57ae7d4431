package format

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"shoal/api/usage"
)

// NodeTopRow is a line of `node top`.
type NodeTopRow struct {
	CPU, CPUCapacity, CPULimits, CPUReserved             string
	ID                                                   string
	Memory, MemoryCapacity, MemoryLimits, MemoryReserved string
	Name, Tasks                                          string
	HostCPU, HostMemory, Disk                            string
}

// WriteNodeTop prints `node top`. The format "json" prints the API's objects.
func WriteNodeTop(w io.Writer, format string, nodes []usage.NodeUsage) error {
	if format == "json" {
		return Write(w, Table{}, format, false, nodes)
	}
	rows := make([]NodeTopRow, len(nodes))
	for i, n := range nodes {
		cpu := func(x int64) string { return share(cpus(x), x, n.Capacity.NanoCPUs) }
		memory := func(x int64) string { return share(memorySize(x), x, n.Capacity.MemoryBytes) }
		rows[i] = NodeTopRow{
			ID: n.ID, Name: n.Name, Tasks: sampledOf(n.Sampled, n.Tasks), CPU: unknownUsage, Memory: unknownUsage,
			CPUReserved: cpu(n.Reserved.NanoCPUs), CPULimits: cpu(n.Limits.NanoCPUs), CPUCapacity: cpus(n.Capacity.NanoCPUs),
			MemoryReserved: memory(n.Reserved.MemoryBytes), MemoryLimits: memory(n.Limits.MemoryBytes), MemoryCapacity: memorySize(n.Capacity.MemoryBytes),
		}
		rows[i].HostCPU = hostCPU(n.Host)
		rows[i].HostMemory, rows[i].Disk = hostUsage(n.Host)
		if n.Used != nil {
			rows[i].CPU, rows[i].Memory = cpu(n.Used.NanoCPUs), memory(n.Used.MemoryBytes)
		}
	}
	return Write(w, Table{
		Default: "{{.Name}}\t{{.Tasks}}\t{{.CPU}}\t{{.CPUReserved}}\t{{.CPULimits}}\t{{.CPUCapacity}}\t{{.Memory}}\t{{.MemoryReserved}}\t{{.MemoryLimits}}\t{{.MemoryCapacity}}" +
			"\t{{.HostCPU}}\t{{.HostMemory}}\t{{.Disk}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NODE", "Tasks": "TASKS", "CPU": "CPU", "CPUReserved": "RESERVED", "CPULimits": "LIMITS", "CPUCapacity": "CAPACITY",
			"Memory": "MEMORY", "MemoryReserved": "RESERVED", "MemoryLimits": "LIMITS", "MemoryCapacity": "CAPACITY",
			"HostCPU": "HOST CPU", "HostMemory": "HOST MEMORY", "Disk": "DISK",
		},
	}, format, false, rows)
}

func hostCPU(h *usage.Host) string {
	if h == nil || h.CPUs == 0 {
		return unknownUsage
	}
	return share(cpus(h.NanoCPUs), h.NanoCPUs, h.CPUs*1e9)
}

// hostUsage formats the memory that a host uses, and the used space of its fullest disk.
func hostUsage(h *usage.Host) (memory, disk string) {
	if h == nil {
		return unknownUsage, unknownUsage
	}
	used := func(total, free int64) string { return share(memorySize(total-free), total-free, total) }
	disk = unknownUsage
	if d, ok := usage.Fullest(h.Disks); ok {
		disk = used(d.Total, d.Free)
	}
	return used(h.MemoryTotal, h.MemoryAvailable), disk
}

// ServiceTopRow is a line of `service top`: a service, or one of its tasks.
type ServiceTopRow struct {
	CPU, CPULimit, CPUReserved          string
	ID                                  string
	Memory, MemoryLimit, MemoryReserved string
	Name, Node, Suggested, Tasks        string
}

// WriteServiceTop prints `service top`. The format "json" prints the API's objects.
func WriteServiceTop(w io.Writer, format string, services []usage.ServiceUsage, withTasks bool) error {
	if format == "json" {
		return Write(w, Table{}, format, false, services)
	}
	var rows []ServiceTopRow
	for _, s := range services {
		row, sampled := topRow(s.ID, s.Name, s.Mean, s.Reservation, s.Limit), 0
		var tasks []ServiceTopRow
		for _, t := range s.Tasks {
			if t.Used != nil {
				sampled++
			}
			task := topRow(t.ID, t.Name, t.Used, t.Reservation, t.Limit)
			task.Node = t.Node
			tasks = append(tasks, task)
		}
		row.Tasks, row.Suggested = sampledOf(sampled, len(s.Tasks)), suggestion(s)
		if len(s.Tasks) == 0 {
			row.CPU, row.Memory = "-", "-"
		}
		rows = append(rows, row)
		if withTasks {
			slices.SortStableFunc(tasks, func(a, b ServiceTopRow) int { return naturalCompare(a.Name, b.Name) })
			rows = append(rows, tasks...)
		}
	}
	err := Write(w, serviceTopTable(withTasks), format, false, rows)
	if err != nil || format != "" && format != "table" {
		return err
	}
	return writeRequests(w, services)
}

// writeRequests prints a second table if any service has routes.
func writeRequests(w io.Writer, services []usage.ServiceUsage) error {
	type row struct{ Name, Revision, Rate, Errors, P95, InFlight string }
	var rows []row
	add := func(name, revision string, r usage.RequestRate) {
		rows = append(rows, row{name, revision, fmt.Sprintf("%.1f", r.PerSecond), r.Errors(), r.Latency(), strconv.Itoa(r.InFlight)})
	}
	for _, s := range services {
		if s.Requests != nil {
			add(s.Name, "all", *s.Requests)
		}
		for _, r := range s.Revisions {
			add(s.Name, strconv.FormatUint(r.Revision, 10), r.RequestRate)
		}
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	return Write(w, Table{
		Default: "{{.Name}}\t{{.Revision}}\t{{.Rate}}\t{{.Errors}}\t{{.P95}}\t{{.InFlight}}",
		Headers: map[string]string{
			"Name": "NAME", "Revision": "REVISION", "Rate": "REQUESTS/S", "Errors": "ERRORS", "P95": "P95", "InFlight": "IN FLIGHT",
		},
	}, "", false, rows)
}

func naturalCompare(a, b string) int {
	switch {
	case NaturalLess(a, b):
		return -1
	case NaturalLess(b, a):
		return 1
	}
	return 0
}

func serviceTopTable(withTasks bool) Table {
	name := "{{.Name}}"
	if withTasks {
		name += "\t{{.Node}}"
	}
	return Table{
		Default: name + "\t{{.Tasks}}\t{{.CPU}}\t{{.CPUReserved}}\t{{.CPULimit}}\t{{.Memory}}\t{{.MemoryReserved}}\t{{.MemoryLimit}}\t{{.Suggested}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NAME", "Node": "NODE", "Tasks": "TASKS", "CPU": "CPU/TASK", "CPUReserved": "RESERVED", "CPULimit": "LIMIT",
			"Memory": "MEMORY/TASK", "MemoryReserved": "RESERVED", "MemoryLimit": "LIMIT", "Suggested": "SUGGESTED",
		},
	}
}

func topRow(id, name string, used *usage.Amount, reserved, limit usage.Amount) ServiceTopRow {
	row := ServiceTopRow{
		ID: id, Name: name, CPU: unknownUsage, Memory: unknownUsage,
		CPUReserved: ifSet(cpus, reserved.NanoCPUs), CPULimit: ifSet(cpus, limit.NanoCPUs),
		MemoryReserved: ifSet(memorySize, reserved.MemoryBytes), MemoryLimit: ifSet(memorySize, limit.MemoryBytes),
	}
	if used != nil {
		row.CPU = share(cpus(used.NanoCPUs), used.NanoCPUs, reserved.NanoCPUs)
		row.Memory = share(memorySize(used.MemoryBytes), used.MemoryBytes, reserved.MemoryBytes)
	}
	return row
}

func suggestion(s usage.ServiceUsage) string {
	if s.Suggested == nil {
		return fmt.Sprintf("too little data (%d of %.0f min)", int(s.Observed.Minutes()), usage.MinObserved.Minutes())
	}
	cpu, memory := "CPU autoscaled", "memory autoscaled"
	if s.Suggested.NanoCPUs > 0 {
		cpu = cpus(s.Suggested.NanoCPUs) + " CPUs"
	}
	if s.Suggested.MemoryBytes > 0 {
		memory = memorySize(s.Suggested.MemoryBytes)
	}
	return cpu + ", " + memory
}

// ReservationCommand returns the command that applies a service's suggested reservation,
// or "" if there is none or the present one is within a quarter of it.
func ReservationCommand(s usage.ServiceUsage) string {
	if s.Suggested == nil {
		return ""
	}
	differs := func(suggested, reserved int64) bool {
		return suggested > 0 && max(suggested-reserved, reserved-suggested) > suggested/4
	}
	var flags string
	if n := s.Suggested.NanoCPUs; differs(n, s.Reservation.NanoCPUs) {
		flags += " --reserve-cpu " + cpus(n)
	}
	if n := s.Suggested.MemoryBytes; differs(n, s.Reservation.MemoryBytes) {
		flags += fmt.Sprintf(" --reserve-memory %dM", n/units.MiB)
	}
	if flags == "" {
		return ""
	}
	return "shoal service update" + flags + " " + s.Name
}

const unknownUsage = "unknown"

func cpus(nano int64) string {
	return strings.TrimSuffix(strconv.FormatFloat(float64(nano)/1e9, 'f', 3, 64), "0")
}

func memorySize(n int64) string { return units.BytesSize(float64(n)) }

func ifSet(format func(int64) string, n int64) string {
	if n == 0 {
		return "-"
	}
	return format(n)
}

// share appends part as a percentage of whole, if there is a whole.
func share(text string, part, whole int64) string {
	if whole == 0 {
		return text
	}
	return fmt.Sprintf("%s (%.0f%%)", text, 100*float64(part)/float64(whole))
}

func sampledOf(sampled, tasks int) string {
	if sampled >= tasks {
		return strconv.Itoa(tasks)
	}
	return fmt.Sprintf("%d (%d sampled)", tasks, sampled)
}
