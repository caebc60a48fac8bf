package squall;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** One connection, and the thread that serves its requests in order. */
final class ClientProcess<C> {
  private static final Map<String, Object> OK = Map.of("type", "ok");

  /** Operations that change something, and for which null is a result. */
  private static final Set<String> NULL_IS_A_RESULT =
      Set.of("queue.dequeue", "watch.change", "replica.change");

  /**
   * How long the run goes on after its last check, so that a thread that nobody joins can assert.
   */
  private static final long LATE_ASSERTIONS_MS = 2000;

  /** The functions that have returned at least once, each with its kind of object. */
  private static final Set<List<Value>> WORKED = ConcurrentHashMap.newKeySet();

  private final Workload<C> workload;
  private final ExecutorService thread = Executors.newSingleThreadExecutor();
  private final List<Op> history = new ArrayList<>();
  private C connection;

  /** Whether it has a connection on which any operation may have sent something. */
  private boolean isConnected;

  private String bind = "";

  ClientProcess(Workload<C> workload) {
    this.workload = workload;
  }

  void take(Value request) {
    thread.execute(() -> serve(request));
  }

  void close() {
    thread.execute(this::closeConnection);
    thread.shutdown();
  }

  private void closeConnection() {
    try {
      if (connection instanceof AutoCloseable closeable) {
        closeable.close();
      }
    } catch (Throwable error) {
      Output.sendStray(error);
    }
  }

  private void serve(Value request) {
    try {
      Call call = Call.begin(WORKED.contains(functionOf(request)));
      call.connected = isConnected || Call.keepsConnection();
      call.bind = request.get("type").matches("invoke") ? bind : "";
      var answer = new HashMap<>(answer(request, call));
      call.end();
      if (!call.violated.isEmpty() && request.get("type").matches("invoke")) {
        call.meta.put("violated", call.violated);
      }
      if (!call.meta.isEmpty()) {
        answer.put("meta", call.meta);
      }
      Protocol.reply(request, answer);
    } catch (Throwable error) {
      Output.sendError(error);
    }
  }

  private Map<String, Object> answer(Value request, Call call) throws Exception {
    String type = request.get("type").asString();
    try {
      return switch (type) {
        case "open" -> open(request);
        case "setup" -> setUp();
        case "history" -> remember(request);
        case "evaluate" -> Protocol.ok(evaluate(request.get("name").asString()));
        default -> invoke(request, new Op(request, call.meta));
      };
    } catch (Exception error) {
      if (Errors.isBug(error, call.hasWorked)) {
        throw error;
      }
      call.meta.putAll(Errors.ownSource(error));
      // A wrapped Fail is not certain: it may be that of one task among several.
      boolean hasFailed = type.equals("invoke") ? call.isCertain(error) : error instanceof Fail;
      boolean isCertain = hasFailed || type.equals("open") || type.equals("setup");
      boolean closed = hasFailed && error instanceof Fail fail && fail.closed;
      if (hasFailed && error instanceof Fail fail && fail.isRefusal) {
        return Map.of(
            "type", "fail", "error", Errors.describe(error), "closed", closed, "refused", true);
      }
      return Map.of(
          "type", isCertain ? "fail" : "info", "error", Errors.describe(error), "closed", closed);
    }
  }

  private Map<String, Object> open(Value request) throws Exception {
    String name = request.get("node").asString();
    Node node =
        Squall.nodes().stream()
            .filter(known -> known.name().equals(name))
            .findFirst()
            .orElse(new Node(Value.of(Map.of("name", name))))
            .with("address", request.get("host"))
            .with("port", request.get("port", null))
            .with("bind", request.get("bind", null));
    bind = node.bind();
    connection = workload.connector.connect(node);
    isConnected = !Call.current().sockets.isEmpty() || Drivers.areIn(connection);
    return OK;
  }

  private Map<String, Object> setUp() throws Exception {
    if (workload.setup != null) {
      workload.setup.run(connection);
    }
    return OK;
  }

  private Map<String, Object> remember(Value request) {
    request.get("operations").asList().forEach(op -> history.add(new Op(op)));
    return OK;
  }

  private Map<String, Object> invoke(Value request, Op op) throws Exception {
    String on = request.get("on").asString();
    boolean isOwn = on.equals("own");
    String name = isOwn ? op.f() : builtInName(on, op);
    Workload.Handler<C> handler = (isOwn ? workload.operations : workload.handlers).get(name);
    if (handler == null) {
      throw new Mistake("no function handles `" + name + "`");
    }
    Value result = Value.of(handler.perform(connection, op));
    WORKED.add(functionOf(request));
    boolean keepsNull =
        isOwn || request.get("read_only", false).asBoolean() || NULL_IS_A_RESULT.contains(name);
    return result.isNull() && !keepsNull ? OK : Protocol.ok(result);
  }

  private String builtInName(String on, Op op) {
    if (!on.equals("register")) {
      return on + "." + op.f();
    }
    boolean deletes = op.f().equals("write") && op.value().isNull();
    return deletes && workload.handlers.containsKey("delete") ? "delete" : op.f();
  }

  private Object evaluate(String name) throws Exception {
    var past = new History(history, workload.operations.keySet());
    if (workload.properties.containsKey(name)) {
      Progress progress = workload.properties.get(name).evaluate(connection, past);
      if (progress == null) {
        throw new Mistake("`" + name + "` returned null, not Progress.DONE or Progress.notYet()");
      }
      return progress.answer;
    }
    long before = Assertions.count();
    workload.checks.get(name).run(connection, past);
    if (name.equals(workload.lastCheck)) {
      Thread.sleep(LATE_ASSERTIONS_MS);
    }
    return Map.of("asserted", Assertions.count() > before);
  }

  private static List<Value> functionOf(Value request) {
    return List.of(request.get("on", null), request.get("f", null));
  }
}
