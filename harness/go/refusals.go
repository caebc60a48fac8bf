package squall

import (
	"context"
	"errors"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// stopped is how long the goroutines of a refused operation cannot connect. One that outlives it must not be stopped for good.
const stopped = 2 * time.Second

// othersConnect says that a connection was made outside any running request. It may be for any operation, so no refusal is certain.
var othersConnect atomic.Bool

// A refusal is the error of a connection that could not be made.
type refusal struct{ error }

func (e refusal) Unwrap() error { return e.error }

func isRefusal(err error) bool {
	fail := asFail(err)
	if fail == nil {
		return false
	}
	_, is := fail.Err.(refusal)
	return is
}

// settle takes the certainty from a refusal if other connections were made beside it.
func (c *call) settle(err error) error {
	if isRefusal(err) && (c.pending.Load() > 0 || c.connected.Load() || othersConnect.Load()) {
		return Info(errors.New(err.Error()))
	}
	return err
}

// end settles the error of a whole operation.
func (c *call) end(err error) error {
	if isRefusal(c.settle(err)) {
		// In this order, a connection that begins now is either stopped, or counted below.
		now := time.Now()
		c.refusedAt.Store(&now)
	}
	return c.settle(err)
}

// watch returns a context in which a request of net/http counts as a connection, whoever makes it.
func (c *call) watch(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		c.mayConnect()
		c.connected.Store(true)
	}})
}

// mayConnect notes that a connection is wanted.
func (c *call) mayConnect() bool {
	if c.isOver.Load() {
		othersConnect.Store(true)
	}
	at := c.refusedAt.Load()
	return at == nil || time.Since(*at) > stopped
}
