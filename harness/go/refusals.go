package squall

import (
	"context"
	"errors"
	"net/http/httptrace"
	"reflect"
	"strings"
	"sync/atomic"
	"syscall"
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

// keepsConn says whether one of its connections is still open, so that later operations may use it.
func (c *call) keepsConn() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	conns := c.conns
	c.conns = nil
	for _, conn := range conns {
		if raw, err := conn.(syscall.Conn).SyscallConn(); err == nil && raw.Control(func(uintptr) {}) == nil {
			return true
		}
	}
	return false
}

// driverDepth is how far a driver may lie within a process's connection.
const driverDepth = 6

// hasDriver says whether a value holds an object of a library, whose connections this package does not see.
func hasDriver(value reflect.Value, depth int) bool {
	if !value.IsValid() || depth < 0 {
		return false
	}
	path := value.Type().PkgPath()
	if path == reflect.TypeOf(Node{}).PkgPath() {
		return false
	}
	domain, _, _ := strings.Cut(path, "/")
	var parts []reflect.Value
	switch value.Kind() {
	case reflect.Struct:
		if strings.Contains(domain, ".") || contains([]string{"database/sql", "net", "net/rpc", "crypto/tls"}, path) {
			return true
		}
		for at := 0; at < value.NumField(); at++ {
			parts = append(parts, value.Field(at))
		}
	case reflect.Pointer, reflect.Interface:
		parts = append(parts, value.Elem())
	case reflect.Slice, reflect.Array:
		for at := 0; at < value.Len(); at++ {
			parts = append(parts, value.Index(at))
		}
	}
	// Maps are left out, because a goroutine may be writing to one.
	for _, part := range parts {
		if hasDriver(part, depth-1) {
			return true
		}
	}
	return false
}
