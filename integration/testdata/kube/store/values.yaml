revision: one
