package leader

import (
	"context"

	"shoal/api/ingress"
	"shoal/internal/metric"
	"shoal/manager/api"
	"shoal/manager/controller/history"
	"shoal/manager/controller/notifier"
	"shoal/manager/controller/problem"
	"shoal/raftstore/state"
)

// addHistory adds the failure history, the problems, their metrics and notifications.
func (l *Leader) addHistory(c Config, handlers *api.Config) error {
	askProxy := func(ctx context.Context, n *state.Node) (ingress.Report, error) {
		return api.ProxyReport(ctx, handlers.Nodes, n, "")
	}
	l.Problems = problem.New(problem.Config{
		Store: c.Store, Usage: c.Usage, Proxy: askProxy, Paths: pathReports(handlers.Nodes), Failures: l.failures, Peers: handlers.Peers,
		Certificate:  nodeCertificates(handlers.Nodes),
		StateDiffers: c.StateDiffers, GitContacts: handlers.GitContacts, Log: c.Log,
	})
	handlers.Problems = l.Problems.List
	l.Controllers["problems"] = l.Problems.Run
	l.Notifier = notifier.New(notifier.Config{Store: c.Store, Problems: l.Problems, Transport: c.Signals, Log: c.Log})
	handlers.TestDestination = l.Notifier.Test
	handlers.Tail = c.Tail
	l.Controllers["notifications"] = l.Notifier.Run
	l.Controllers["history"] = history.Recorder{Store: c.Store, Tail: c.Tail, DeployLogs: handlers.FailureLogs}.Run
	return metric.Register(c.Registerer, l.Problems.Collector(), history.NewMetrics(c.Store, func() bool {
		_, leading := l.Runner.Failures()
		return leading
	}))
}
