package command

import "strconv"

// AddCommonFlags gives the commands of a linked tree the flags that are the same in all groups:
// --output if they report something, and --wait, --timeout and --wait-timeout if they can wait.
func (s *Shell) AddCommonFlags(c *Command) {
	for _, sub := range c.Commands {
		s.AddCommonFlags(sub)
	}
	f, own := c.Flags, len(c.Flags.List)
	f.alias("timeout", "wait-timeout")
	f.alias("wait-timeout", "timeout")
	if detach := f.Find("detach"); detach != nil && f.Find("timeout") != nil && f.Find("wait") == nil {
		wait := f.Func(negated(detach), "", "wait", "Wait for the result; --wait=false is --detach")
		wait.Boolean = true
		wait.Def("true")
	}
	if (c.Reports || f.Find("format") != nil) && f.Find("output") == nil {
		s.addOutput(c)
	}
	for _, added := range f.List[own:] {
		added.common = true
	}
}

// alias adds another name for a flag, if that flag exists and the name is free.
func (f *Flags) alias(name, of string) {
	target := f.Find(of)
	if target == nil || f.Find(name) != nil {
		return
	}
	f.Func(func(text string) error {
		target.Changed = true
		return target.Value.Set(text)
	}, target.kind, name, "Alias for --"+of)
}

func negated(target *Flag) func(string) error {
	return func(text string) error {
		var on toggle
		if err := on.Set(text); err != nil {
			return err
		}
		return target.Set(strconv.FormatBool(!bool(on)))
	}
}
