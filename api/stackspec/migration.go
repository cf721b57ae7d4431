package stackspec

// PreviewStack is the name under which the client plans services that already run on Swarm.
const PreviewStack = "swarm-migration"
