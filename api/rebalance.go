package api

// Rebalance says what is done about tasks that would be placed better today,
// such as after a node has joined. Empty: what the next wider setting says.
type Rebalance string

// The settings.
const (
	RebalanceAuto   Rebalance = "auto"   // they are moved, one of a service at a time
	RebalanceAdvise Rebalance = "advise" // who asks is told
	RebalanceOff    Rebalance = "off"
)

// Balance is what rebalancing would do with a service. GET /shoal/v1/rebalance
// lists that, POST /shoal/v1/services/{id}/rebalance answers with it.
type Balance struct {
	ServiceID, Name string
	Rebalance       Rebalance     // the setting that counts
	Asked           bool          // it is being done, because a user asked for it
	Held            string        // why nothing moves now; "": nothing stands against it
	Moves           []BalanceMove // in order
}

// BalanceMove is one task that would be better placed elsewhere.
type BalanceMove struct {
	Task, TaskID string // Task is its name
	From, To     string // names of nodes
	Why          string
}
