// The sequential specifications. An operation without an answer returns after all others, so it is legal in any state.
package main

import (
	"hash/fnv"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// The number that stands for no value.
const none = math.MinInt64

// An operation, with its argument and answer as text and as numbers.
type call struct {
	f, argument, text     string
	first, second, answer int64
	key                   int64
	open                  bool
}

func register(held int64, op *call) (bool, int64) {
	switch op.f[0] {
	case 'r':
		return held == op.answer, held
	case 'w':
		return true, op.first
	}
	if held != op.first {
		return op.open || op.text == "mismatch", held
	}
	return op.text != "mismatch", op.second
}

func counter(sum int64, op *call) (bool, int64) {
	if op.f == "read" {
		return sum == op.answer, sum
	}
	return true, sum + op.first
}

func mutex(held int64, op *call) (bool, int64) {
	next := int64(0)
	if op.f == "acquire" {
		next = 1
	}
	return op.open || held != next, next
}

func text(held string, op *call) (bool, string) {
	switch op.f {
	case "get":
		return held == op.text, held
	case "put":
		return true, op.argument
	default:
		return true, held + op.argument
	}
}

// A queue or a stack.
func collection(held []int64, op *call) (bool, []int64) {
	switch {
	case op.f == "enqueue" || op.f == "push":
		return true, append(held[:len(held):len(held)], op.first)
	case len(held) == 0:
		return op.open || op.answer == none, held
	case op.f == "dequeue":
		return op.open || op.answer == held[0], held[1:]
	default:
		return op.open || op.answer == held[len(held)-1], held[:len(held)-1]
	}
}

// Values by small keys. A scan's answer is written as [[key value] ...].
func orderedMap(held []int64, op *call) (bool, []int64) {
	switch op.f {
	case "read":
		return held[op.key] == op.answer, held
	case "scan":
		rows := []string{}
		for key := op.first; key < op.second; key++ {
			if held[key] != none {
				rows = append(rows, "["+strconv.FormatInt(key, 10)+" "+strconv.FormatInt(held[key], 10)+"]")
			}
		}
		return "["+strings.Join(rows, " ")+"]" == op.text, held
	}
	next := slices.Clone(held)
	next[op.key] = op.first
	return true, next
}

func model[S any](initial S, step func(S, *call) (bool, S), equal func(S, S) bool, hash func(S) uint64) porcupine.Model {
	return porcupine.Model{
		Init: func() interface{} { return initial },
		Step: func(state, input, _ interface{}) (bool, interface{}) {
			return step(state.(S), input.(*call))
		},
		Equal: func(a, b interface{}) bool { return equal(a.(S), b.(S)) },
		Hash:  func(state interface{}) uint64 { return hash(state.(S)) },
	}
}

func same[S comparable](a, b S) bool { return a == b }

func named(name string, initial int64) porcupine.Model {
	ofNumber := func(state int64) uint64 { return uint64(state) }
	ofList := func(state []int64) (hash uint64) {
		for _, element := range state {
			hash = (hash + uint64(element)) * 0x9e3779b97f4a7c15
		}
		return hash
	}
	switch name {
	case "register":
		return model(initial, register, same[int64], ofNumber)
	case "counter":
		return model(0, counter, same[int64], ofNumber)
	case "mutex":
		return model(0, mutex, same[int64], ofNumber)
	case "collection":
		return model(nil, collection, slices.Equal[[]int64], ofList)
	case "map":
		empty := make([]int64, 40)
		for key := range empty {
			empty[key] = none
		}
		return model(empty, orderedMap, slices.Equal[[]int64], ofList)
	}
	return model("", text, same[string], func(state string) uint64 {
		hash := fnv.New64a()
		hash.Write([]byte(state))
		return hash.Sum64()
	})
}
