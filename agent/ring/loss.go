package ring

// OnlyAt counts the slots whose sessions are lost with the members for which goes is true: one of
// these is in sync, and no other that runs. The caller says which do, since without a leader the
// table does not change. An external store loses nothing.
func (t *Table) OnlyAt(goes, runs func(*Member) bool) (slots int) {
	if t.Settings.HasBackend() {
		return 0
	}
	going, staying := map[Incarnation]bool{}, map[Incarnation]bool{}
	for i := range t.Members {
		m := &t.Members[i]
		going[m.Incarnation()] = goes(m)
		staying[m.Incarnation()] = !goes(m) && m.State != Down && runs(m)
	}
	for h := range t.Slots {
		affected, safe := false, false
		for _, in := range t.Slots[h].InSync {
			affected, safe = affected || going[in], safe || staying[in]
		}
		if affected && !safe {
			slots++
		}
	}
	return slots
}
