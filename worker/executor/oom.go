package executor

import "time"

const (
	// oomExitTime is how long a container gets to exit after a kill. Its exit then reports the kill.
	oomExitTime = 2 * time.Second
	// oomReportEvery limits the writes to the Raft log for a program that keeps losing its children.
	oomReportEvery = time.Minute
)

// oomKills are the kills in one container that have not been reported.
type oomKills struct {
	count    int
	pid      int // of the container's main process
	reportAt time.Time
}

func (e *Executor) noteOOMKill(key memberKey) {
	m := e.member(key)
	if m == nil {
		return
	}
	m.oom.count++
	if m.oom.count > 1 {
		return
	}
	m.oom.pid = m.status.PID
	wait := max(oomExitTime, time.Until(m.oom.reportAt.Add(oomReportEvery)))
	m.oom.reportAt = time.Now().Add(wait)
	time.AfterFunc(wait, func() { e.inbox.touch(key) })
}

// reportOOMKills reports the kills that the container has survived.
func (e *Executor) reportOOMKills(m *member) {
	if m.oom.count == 0 || m.stale || time.Now().Before(m.oom.reportAt) {
		return
	}
	t := m.owner
	isSameProcess := m.oom.pid == 0 || m.oom.pid == m.status.PID // 0: its start had not been seen yet
	if running(m.container) && isSameProcess && !t.status.State.Terminal() {
		t.status.OOMKills += m.oom.count
		e.cfg.Report(m.taskID, t.published())
	}
	m.oom.count = 0
}
