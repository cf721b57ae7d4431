package leader

import (
	"shoal/internal/metric"
	"shoal/manager/api"
	"shoal/manager/internal/history"
	"shoal/manager/internal/notifier"
)

// addHistory adds the failure history, its metrics and notifications.
func (l *Leader) addHistory(c Config, handlers *api.Config) error {
	l.Notifier = notifier.New(notifier.Config{Store: c.Store, Usage: c.Usage, Transport: c.Signals, Log: c.Log})
	handlers.TestDestination = l.Notifier.Test
	handlers.Tail = c.Tail
	l.Controllers["notifications"] = l.Notifier.Run
	l.Controllers["history"] = history.Recorder{Store: c.Store, Tail: c.Tail, DeployLogs: handlers.FailureLogs}.Run
	return metric.Register(c.Registerer, history.NewMetrics(c.Store, func() bool {
		_, leading := l.Runner.Failures()
		return leading
	}))
}
