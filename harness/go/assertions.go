package squall

import (
	"context"
	"sync"
)

// failuresMax is how many failures of one property squall records.
const failuresMax = 10

type assertion struct {
	kind, name string
	holds      bool
}

var (
	counting sync.Mutex
	counts   = map[assertion]int{}
)

// Always asserts a property; the run is invalid if it is ever false. Use a fixed name. The details explain a violation,
// and ops are the operations of a history that show it.
func Always(ctx context.Context, name string, holds bool, details string, ops ...*Op) {
	if holds {
		assertion{"always", name, true}.report(1, "", nil)
		return
	}
	callOf(ctx).violate(name)
	assertion{"always", name, false}.report(failuresMax, details, ops)
}

// Sometimes asserts that the run reaches a situation; it is unknown if this is never true.
func Sometimes(name string, holds bool) {
	assertion{"sometimes", name, holds}.report(1, "", nil)
}

// asserted is the number of all calls of Always and Sometimes so far.
func asserted() (sum int) {
	counting.Lock()
	defer counting.Unlock()
	for _, count := range counts {
		sum += count
	}
	return sum
}

func (a assertion) report(limit int, details string, ops History) {
	counting.Lock()
	counts[a]++
	count := counts[a]
	counting.Unlock()
	if count <= limit {
		send(message{
			"type": "assert", "kind": a.kind, "name": a.name, "holds": a.holds,
			"details": cut(details, 1000), "operations": ops.indexes(),
		})
	}
}
