package stackspec

// Commit is the Git commit that a deploy was made from, as the client or the Git source states it.
type Commit struct {
	Hash string
	// Subject is one line without control characters.
	Subject string `json:",omitempty"`
	// Modified means that the checkout had local changes.
	Modified bool `json:",omitempty"`
}

// Short returns the abbreviated hash, followed by "+" if there were local changes. It is empty without a commit.
func (c Commit) Short() string {
	const digits = 7
	short := c.Hash[:min(len(c.Hash), digits)]
	if c.Modified {
		return short + "+"
	}
	return short
}

// String returns text such as `1a2b3c4 "Fix the checkout" with local changes`.
func (c Commit) String() string {
	text := Commit{Hash: c.Hash}.Short()
	if c.Subject != "" {
		text += ` "` + c.Subject + `"`
	}
	if c.Modified {
		text += " with local changes"
	}
	return text
}
