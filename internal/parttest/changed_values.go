package parttest

// smallStore is the size up to which a store is simply repeated after every step, in bytes of keys and values.
const smallStore = 500

// ChangedValues returns the values of a store that differ from those before a step, so that a recording need not repeat
// the others. The result is empty if nothing has changed. It is nil if the recording should hold the whole store,
// because the store is small or because the step has added or removed a key.
func ChangedValues(before, now map[string]string) map[string]string {
	if len(before) != len(now) {
		return nil
	}
	changed, size := map[string]string{}, 0
	for key, value := range now {
		old, existed := before[key]
		if !existed {
			return nil
		}
		if value != old {
			changed[key] = value
		}
		size += len(key) + len(value)
	}
	if size <= smallStore {
		return nil
	}
	return changed
}
