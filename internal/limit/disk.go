package limit

// ManagerFreeSpace is the free space of a disk below which a manager refuses new objects. A tenth of a large disk
// is more than its log will ever need.
func ManagerFreeSpace[T int64 | uint64](total T) T { return min(max(total/10, 256<<20), 2<<30) }
