package squall

import "math/rand"

const workersMax = 10_000

// A Draw has the random numbers of one operation, which follow from the run's seed.
type Draw struct {
	*rand.Rand
	// Worker counts from 0, and Index is how many operations it had before.
	Worker, Index int
}

// Unique returns a number that no other operation of the run has. It fits [WithKey] and [WithValue].
func Unique(d *Draw) int64 {
	return (int64(d.Index)+1)*workersMax + int64(d.Worker)
}

func (w *Workload[C]) generate(r request) map[string]any {
	draw := &Draw{rand.New(rand.NewSource(r.Seed)), r.Worker, r.Index}
	var total float64
	for _, entry := range w.operations {
		total += entry.item.weight
	}
	var chosen named[operation[C]]
	rest := draw.Float64() * total
	for _, chosen = range w.operations {
		if rest -= chosen.item.weight; rest < 0 {
			break
		}
	}
	op := map[string]any{"f": chosen.name, "read_only": chosen.item.readOnly}
	// The functions that draw a key may count, so they do not run for an operation that is discarded.
	isWanted := len(r.Only) == 0
	for _, name := range r.Only {
		isWanted = isWanted || name == chosen.name
	}
	if !isWanted {
		return op
	}
	if chosen.item.key != nil {
		op["key"] = ValueOf(chosen.item.key(draw))
	}
	if chosen.item.value != nil {
		op["value"] = ValueOf(chosen.item.value(draw))
	}
	return op
}
