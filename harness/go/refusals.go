package squall

import (
	"context"
	"errors"
	"net"
	"net/http/httptrace"
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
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
	if isRefusal(err) && (c.pending.Load() > 0 || c.connected.Load() || othersConnect.Load() || keepsConn()) {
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

// kept has the connections that have outlived their requests. Any process may use them.
var kept struct {
	sync.Mutex
	conns []net.Conn
}

// keptMax lets the garbage collector close further connections, if a workload forgets to.
const keptMax = 100

func isOpen(conn net.Conn) bool {
	raw, err := conn.(syscall.Conn).SyscallConn()
	return err == nil && raw.Control(func(uintptr) {}) == nil
}

// keep ends a request, and says whether it has made any connection.
func (c *call) keep() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	kept.Lock()
	defer kept.Unlock()
	var open []net.Conn
	for _, conn := range append(kept.conns, c.conns...) {
		if isOpen(conn) && len(open) < keptMax {
			open = append(open, conn)
		}
	}
	kept.conns = open
	return len(c.conns) > 0
}

func keepsConn() bool {
	kept.Lock()
	defer kept.Unlock()
	for _, conn := range kept.conns {
		if isOpen(conn) {
			return true
		}
	}
	return false
}

// driverDepth is how many structs, arrays and slices may lie around a driver.
const driverDepth = 4

// isOfLibrary says whether a package belongs neither to Go nor to the workload's module.
func isOfLibrary(path string) bool {
	if domain, _, _ := strings.Cut(path, "/"); !strings.Contains(domain, ".") {
		return false
	}
	return !strings.HasPrefix(path+"/", ownModule+"/")
}

var ownModule = func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Path
	}
	return ""
}()

// isDriver says whether this is a type of a library that can be closed.
func isDriver(kind reflect.Type) bool {
	for kind.Kind() == reflect.Pointer {
		kind = kind.Elem()
	}
	path := kind.PkgPath()
	if !isOfLibrary(path) && !contains([]string{"database/sql", "net", "net/rpc", "crypto/tls"}, path) {
		return false
	}
	if kind.Kind() != reflect.Interface {
		kind = reflect.PointerTo(kind)
	}
	_, closes := kind.MethodByName("Close")
	_, disconnects := kind.MethodByName("Disconnect")
	return closes || disconnects
}

// hasDriver says whether a value holds a driver, whose connections this package does not see.
func hasDriver(value reflect.Value, depth int) bool {
	for value.Kind() == reflect.Pointer || value.Kind() == reflect.Interface {
		value = value.Elem()
	}
	switch value.Kind() {
	case reflect.Struct:
		if isDriver(value.Type()) {
			return true
		}
		// A client of HTTP changes while other processes use it, and its requests are seen.
		if value.Type().PkgPath() == "net/http" {
			return false
		}
		for at := 0; at < value.NumField() && depth > 0; at++ {
			if hasDriver(value.Field(at), depth-1) {
				return true
			}
		}
	case reflect.Slice, reflect.Array:
		// The items are alike, and a copy does not shrink.
		if value.Kind() == reflect.Slice {
			value = value.Slice(0, value.Len())
		}
		return depth > 0 && value.Len() > 0 && hasDriver(value.Index(0), depth-1)
	case reflect.Map, reflect.Chan:
		// A goroutine may be writing to it.
		return isDriver(value.Type().Elem())
	}
	return false
}
