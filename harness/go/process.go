package squall

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const lateAssertions = 2 * time.Second

// nullIsAResult lists the operations that change something, and for which null is a result.
var nullIsAResult = []string{"queue.dequeue", "watch.change", "replica.change"}

// A call is the request that a context belongs to.
type call struct {
	// connected says whether the current attempt has made a connection already.
	connected atomic.Bool
	// pending counts its connections that are being made.
	pending atomic.Int32
	// refusedAt is set when it is recorded as failed for a refusal.
	refusedAt atomic.Pointer[time.Time]
	// isOver says that its answer is decided, or that it is not known.
	isOver   atomic.Bool
	mutex    sync.Mutex
	violated []string
	// conns are the connections that Dial has made for it.
	conns []net.Conn
	// bind is the address of an operation's process. It tells the package's traffic from that of drivers.
	bind string
}

type callKey struct{}

func callOf(ctx context.Context) *call {
	if running, ok := ctx.Value(callKey{}).(*call); ok {
		return running
	}
	// Nothing is known of the operation, so a failed connection does not prove that it had no effect.
	unknown := &call{}
	unknown.connected.Store(true)
	unknown.isOver.Store(true)
	return unknown
}

func (c *call) violate(name string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if !contains(c.violated, name) {
		c.violated = append(c.violated, name)
	}
}

// A process has one connection, and serves its requests in order.
type process[C any] struct {
	workload *Workload[C]
	ctx      context.Context
	cancel   context.CancelFunc
	// served is closed when the latest request is done.
	served  chan struct{}
	conn    C
	isOpen  bool
	history History
	// isConnected says that it has a connection or a driver, on which any operation may have sent something.
	isConnected bool
	bind        string
}

func newProcess[C any](workload *Workload[C]) *process[C] {
	p := &process[C]{workload: workload, served: make(chan struct{})}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	close(p.served)
	return p
}

// take serves a request after the earlier ones. It never blocks, so that other processes go on.
func (p *process[C]) take(r request) {
	earlier, done := p.served, make(chan struct{})
	p.served = done
	if r.Type == "close" {
		p.cancel()
	}
	go func() {
		defer close(done)
		defer reportPanic()
		<-earlier
		if r.Type != "close" {
			p.answer(r)
		} else if p.isOpen {
			closeConnection(p.conn)
		}
	}()
}

// closeConnection ignores errors, because a broken connection may not close.
func closeConnection(conn any) {
	switch conn := conn.(type) {
	case interface{ Close() error }:
		_ = conn.Close()
	case interface{ Close() }:
		conn.Close()
	case interface{ Close(context.Context) error }:
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_ = conn.Close(ctx)
	}
}

func (p *process[C]) answer(r request) {
	answer := message{"type": OK, "process": r.Process, "id": r.ID}
	running := &call{}
	if r.Type == "invoke" {
		running.bind = p.bind
	}
	running.connected.Store(p.isConnected || keepsConn())
	err := p.perform(running.watch(context.WithValue(p.ctx, callKey{}, running)), r, answer)
	hasConnected := running.keep()
	if r.Type == "open" {
		p.isConnected = hasConnected || hasDriver(reflect.ValueOf(p.conn), driverDepth)
	}
	if r.Type == "invoke" {
		err = running.end(err)
		noteOwnError(err, r, answer)
	}
	running.isOver.Store(true)
	if err != nil {
		answer["type"], answer["error"] = Unknown, describe(err)
		if fail := asFail(err); fail != nil || r.Type == "open" || r.Type == "setup" {
			answer["type"], answer["closed"] = Failed, fail != nil && fail.Closed
		}
		if isRefusal(err) {
			answer["refused"] = true
		}
	}
	send(answer)
}

func (p *process[C]) perform(ctx context.Context, r request, answer message) (err error) {
	switch r.Type {
	case "open":
		node := &Node{}
		for _, known := range Nodes("") {
			if known.Name == r.Node {
				node = known
			}
		}
		node.Name, node.Host, node.Port, node.Bind = r.Node, r.Host, r.Port, r.Bind
		p.bind = r.Bind
		p.conn, err = p.workload.connect(ctx, node)
		p.isOpen = err == nil
	case "setup":
		if p.workload.setup != nil {
			err = p.workload.setup(ctx, p.conn)
		}
	case "history":
		operations := names(p.workload.operations)
		for _, op := range r.Operations {
			op.operations = operations
		}
		p.history = append(p.history, r.Operations...)
	case "evaluate":
		answer["value"], err = p.evaluate(ctx, r.Name)
	case "invoke":
		err = p.invoke(ctx, r, answer)
	}
	return err
}

func (p *process[C]) handler(r request) (name string, handler Handler[C]) {
	if r.On == "own" {
		operation, _ := find(p.workload.operations, r.F)
		return r.F, operation.handler
	}
	name = r.On + "." + r.F
	if r.On == "register" {
		name = r.F
	}
	if _, deletes := find(p.workload.handlers, "delete"); deletes && name == "write" && r.Value.IsNull() {
		name = "delete"
	}
	handler, _ = find(p.workload.handlers, name)
	return name, handler
}

func (p *process[C]) invoke(ctx context.Context, r request, answer message) error {
	name, handler := p.handler(r)
	if handler == nil {
		panic(fmt.Sprintf("no function handles `%s`", name))
	}
	op := &Op{F: r.F, Key: r.Key, Value: r.Value, Meta: map[string]any{}}
	result, err := handler(ctx, p.conn, op)
	running := callOf(ctx)
	running.mutex.Lock()
	defer running.mutex.Unlock()
	if running.violated != nil {
		op.Meta["violated"] = running.violated
	}
	if len(op.Meta) > 0 {
		answer["meta"] = op.Meta
	}
	if err != nil {
		return err
	}
	if value := ValueOf(result); !value.IsNull() || r.On == "own" || r.ReadOnly || contains(nullIsAResult, name) {
		answer["value"] = value
	}
	return nil
}

// awaitGoroutines gives those that a final check has not waited for a moment to assert, because the run ends after it.
func awaitGoroutines(before int) {
	for end := time.Now().Add(lateAssertions); runtime.NumGoroutine() > before && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
}

func (p *process[C]) evaluate(ctx context.Context, name string) (any, error) {
	check, isFinal := find(p.workload.final, name)
	if !isFinal {
		check, _ = find(p.workload.eventually, name)
	}
	before, goroutines := asserted(), runtime.NumGoroutine()
	err := check(ctx, p.conn, append(History{}, p.history...))
	if isFinal && err == nil {
		awaitGoroutines(goroutines)
	}
	var pending *notYet
	switch isPending := errors.As(err, &pending); {
	case isPending && isFinal:
		panic(fmt.Sprintf("`%s` returned NotYet; a final check asserts with Always", name))
	case isPending && len(pending.ops) == 0:
		return pending.details, nil
	case isPending:
		return message{"details": pending.details, "operations": pending.ops.indexes()}, nil
	case err != nil:
		return nil, err
	case isFinal:
		return message{"asserted": asserted() > before}, nil
	}
	return true, nil
}
