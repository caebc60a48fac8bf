// Fill in store and load with this project's own code. Return errors of connections as they are.
package main

import (
	"context"
	"fmt"

	"squall"
)

// store stores an item at node.Addr(), and returns once that is acknowledged.
func store(ctx context.Context, node *squall.Node, item int64) error {
	panic("fill in `store`")
}

// load returns all stored items.
func load(ctx context.Context, node *squall.Node) ([]int64, error) {
	panic("fill in `load`")
}

func main() {
	test := squall.New()

	test.Operation("add", func(ctx context.Context, node *squall.Node, op *squall.Op) (any, error) {
		return nil, store(ctx, node, op.Value.Int())
	}, squall.WithValue(squall.Unique))

	test.Final("audit", func(ctx context.Context, node *squall.Node, history squall.History) error {
		items, err := load(ctx, node)
		if err != nil {
			return err
		}
		stored := map[int64]bool{}
		for _, item := range items {
			stored[item] = true
		}
		squall.Always(ctx, "nothing is stored twice", len(stored) == len(items), fmt.Sprint(len(items)-len(stored), " copies"))
		for _, op := range history.Of("add", squall.OK) {
			squall.Always(ctx, "nothing is lost", stored[op.Value.Int()], op.String(), op)
		}
		return nil
	})

	test.Main()
}
