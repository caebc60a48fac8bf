// Books tickets and audits them. Arguments are NAME=VALUE; `careless` names a mistake of the test's author.
package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"math/big"
	"os"
	"slices"
	"time"

	"squall"
)

const rule = "each ticket is stored once"

func has(setting string) bool {
	for _, argument := range os.Args {
		if argument == setting {
			return true
		}
	}
	return false
}

// ask sends one request on a new connection.
func ask(ctx context.Context, node *squall.Node, f string, key, value any) (squall.Value, error) {
	var answer struct {
		Type  string
		Value squall.Value
	}
	link, err := node.Dial(ctx)
	if err != nil {
		return answer.Value, err
	}
	defer link.Close()
	link.SetDeadline(time.Now().Add(2 * time.Second))
	once, _ := rand.Int(rand.Reader, big.NewInt(1<<47))
	json.NewEncoder(link).Encode(map[string]any{"once": once, "on": "set", "f": f, "key": key, "value": value})
	if err = json.NewDecoder(bufio.NewReader(link)).Decode(&answer); err == nil && answer.Type != "ok" {
		err = squall.Info(errors.New("no answer from the database"))
	}
	return answer.Value, err
}

// notify returns the first error of its connections, although the ticket may be booked.
func notify(ctx context.Context, role string) error {
	for _, node := range squall.Nodes(role) {
		link, err := node.Dial(ctx)
		if err != nil {
			return err
		}
		link.Close()
	}
	return nil
}

func book(ctx context.Context, node *squall.Node, op *squall.Op) (any, error) {
	notified := make(chan error, 1)
	if has("notifies=yes") {
		go func() { notified <- notify(ctx, node.Role) }()
	} else {
		notified <- nil
	}
	answer, err := ask(ctx, node, "add", 0, op.Value)
	err = cmp.Or(<-notified, err)
	if err != nil || !has("careless=own-exception") {
		return answer, err
	}
	var list []squall.Value
	if answer, err = ask(ctx, node, "read", 0, nil); err != nil {
		return nil, err
	}
	answer.Decode(&list)
	if !slices.Contains(list, op.Value) {
		return nil, errors.New("the ticket is lost")
	}
	return nil, nil
}

func audit(ctx context.Context, node *squall.Node, history squall.History) error {
	var list []squall.Value
	answer, err := ask(ctx, node, "read", 0, nil)
	if err != nil {
		return err
	}
	answer.Decode(&list)
	stored := map[squall.Value]bool{}
	for _, ticket := range list {
		stored[ticket] = true
	}
	isRight := len(stored) == len(list)
	for _, op := range history.Of("book", squall.OK) {
		isRight = isRight && stored[op.Value]
	}
	if has("notifies=yes") {
		isBooked := slices.ContainsFunc(history.Of("book", squall.Failed), func(op *squall.Op) bool { return stored[op.Value] })
		squall.Always(ctx, "a refused ticket is not booked", !isBooked, "")
	}
	if has("careless=plain-assert") && !isRight {
		return errors.New("not true: " + rule)
	}
	if has("careless=not-joined") {
		squall.Always(ctx, "the audit has ended", true, "")
		go func() {
			time.Sleep(100 * time.Millisecond)
			squall.Always(ctx, rule, isRight, "")
		}()
		return nil
	}
	squall.Always(ctx, rule, isRight || has("careless=checks-nothing") || has("careless=own-exception"), "")
	return nil
}

func main() {
	shop := squall.New()
	if has("own=yes") {
		shop.Operation("book", book, squall.WithValue(squall.Unique))
		shop.Final("audit", audit)
	} else {
		for _, name := range []string{"set.add", "set.read"} {
			shop.Handle(name, func(ctx context.Context, node *squall.Node, op *squall.Op) (any, error) {
				return ask(ctx, node, op.F, op.Key, op.Value)
			})
		}
	}
	if has("careless=check-beside-handlers") {
		shop.Final("never", func(ctx context.Context, _ *squall.Node, _ squall.History) error {
			squall.Always(ctx, "never", false, "")
			return nil
		})
	}
	shop.Main()
}
