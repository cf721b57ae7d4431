package assignment

// PortConflictsLabel is the engine label in a node's description that lists the
// published ports which programs on that host use, as "tcp/22,udp/53".
const PortConflictsLabel = "shoal.port-conflicts"
