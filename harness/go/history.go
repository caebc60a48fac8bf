package squall

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// An Outcome says how an operation ended.
type Outcome string

// The outcomes.
const (
	OK      Outcome = "ok"   // It took effect.
	Failed  Outcome = "fail" // It certainly had no effect.
	Unknown Outcome = "info" // It may take effect at any time, or never.
)

// An Op is an operation. The fields from Outcome on are set only in a history; a model gets Outcome and Result.
type Op struct {
	F          string
	Key, Value Value
	// Meta is recorded with the answer: "revision", "node", or anything else. In a history its numbers are json.Number.
	Meta map[string]any

	Outcome Outcome
	// Result is null unless the outcome is OK.
	Result         Value
	Index, Process int
	// Start and End count from the beginning of the run.
	Start, End time.Duration

	// operations are those of the workload, if this one is in a history.
	operations []string
}

func (op *Op) String() string {
	return fmt.Sprintf("%s(%#v, %#v)", op.F, op.Key, op.Value)
}

// Retry calls attempt until it succeeds, and records each try in Meta["attempts"].
func (op *Op) Retry(ctx context.Context, times int, pause time.Duration, attempt func() error) error {
	if times < 1 {
		panic(fmt.Sprintf("Retry needs at least 1 try, not %d", times))
	}
	attempts, _ := op.Meta["attempts"].([]map[string]any)
	defer func() { op.Meta["attempts"] = attempts }()
	// What the operation does before a try, or in another goroutine, may have an effect.
	connected := &callOf(ctx).connected
	mayHaveSent := false
	defer func() { connected.CompareAndSwap(false, mayHaveSent) }()
	for left := times - 1; ; left-- {
		wasConnected := connected.Load()
		err := callOf(ctx).settle(attempt())
		mayHaveSent = mayHaveSent || outcomeOf(err) != Failed
		if !isRefusal(err) {
			// The outcome of a try stands for its connections.
			connected.Store(wasConnected)
		}
		if err == nil {
			attempts = append(attempts, map[string]any{"outcome": OK})
			return nil
		}
		attempts = append(attempts, map[string]any{"outcome": outcomeOf(err), "error": describe(err)})
		if left > 0 && sleep(ctx, pause) {
			continue
		}
		for _, earlier := range attempts {
			if earlier["outcome"] != Failed && outcomeOf(err) == Failed {
				return Info(errors.New(err.Error()))
			}
		}
		return err
	}
}

func outcomeOf(err error) Outcome {
	if asFail(err) != nil {
		return Failed
	}
	return Unknown
}

// sleep reports whether the context outlasted the pause.
func sleep(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// A History has the operations of a run, in the order in which they began.
type History []*Op

// Of returns the operations named f; with outcomes, only those that ended so. It panics if the workload has no such
// operation, because a misspelt name would make a check pass.
func (h History) Of(f string, outcomes ...Outcome) History {
	if len(h) > 0 && h[0].operations != nil && !contains(h[0].operations, f) {
		panic(fmt.Sprintf("no operation is named `%s`; there are: %s", f, strings.Join(h[0].operations, ", ")))
	}
	for _, outcome := range outcomes {
		if !contains([]Outcome{OK, Failed, Unknown}, outcome) {
			panic(fmt.Sprintf("outcomes are ok, fail and info, not %s", outcome))
		}
	}
	return h.Where(func(op *Op) bool { return op.F == f && (len(outcomes) == 0 || contains(outcomes, op.Outcome)) })
}

// Where returns the operations for which keep is true.
func (h History) Where(keep func(*Op) bool) History {
	var kept History
	for _, op := range h {
		if keep(op) {
			kept = append(kept, op)
		}
	}
	return kept
}

func (h History) indexes() []int {
	indexes := []int{}
	for _, op := range h {
		if op.operations != nil && len(indexes) < 20 {
			indexes = append(indexes, op.Index)
		}
	}
	return indexes
}

func contains[T comparable](items []T, wanted T) bool {
	for _, item := range items {
		if item == wanted {
			return true
		}
	}
	return false
}
