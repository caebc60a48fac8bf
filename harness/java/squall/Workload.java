package squall;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * What a client program does: it creates one workload, adds its functions and calls {@link #serve}.
 * See docs/java.md in squall's repository.
 *
 * <p>A function that returns is ok, one that throws {@link Fail} is fail, and an exception of the
 * network or a driver is info. Any other is a bug of the test, and ends the run without a verdict.
 *
 * @param <C> the connection of a process, each of which has its own thread
 */
public final class Workload<C> {
  /** Opens the connection of a process. */
  public interface Connector<C> {
    C connect(Node node) throws Exception;
  }

  /** Creates tables and the like. */
  public interface Setup<C> {
    void run(C connection) throws Exception;
  }

  /** Performs an operation and returns its result, which {@link Value#of} must accept. */
  public interface Handler<C> {
    Object perform(C connection, Op op) throws Exception;
  }

  /** Examines the system after the faults. */
  public interface Property<C> {
    Progress evaluate(C connection, History history) throws Exception;
  }

  /** Examines the system at the end, and asserts with {@link Squall#always}. */
  public interface Check<C> {
    void run(C connection, History history) throws Exception;
  }

  final Connector<C> connector;
  final Map<String, Handler<C>> handlers = new LinkedHashMap<>();
  final Map<String, Handler<C>> operations = new LinkedHashMap<>();
  final List<Operation> draws = new ArrayList<>();
  final Map<String, Property<C>> properties = new LinkedHashMap<>();
  final Map<String, Check<C>> checks = new LinkedHashMap<>();
  String lastCheck;
  Setup<C> setup;
  Model model;

  private Workload(Connector<C> connector) {
    this.connector = connector;
    Output.take();
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> Output.sendStray(error));
  }

  /**
   * A workload whose connections are the nodes. From now on {@code System.out} goes to the client's
   * log.
   */
  public static Workload<Node> create() {
    return connect(node -> node);
  }

  /**
   * Like {@link #create}, with connections of your own. One that is {@link AutoCloseable} is closed
   * when its process ends.
   */
  public static <C> Workload<C> connect(Connector<C> connector) {
    return new Workload<>(connector);
  }

  /** Sets a function that runs once before all operations. */
  public void setup(Setup<C> setup) {
    requireNew("setup", this.setup != null);
    this.setup = Objects.requireNonNull(setup);
  }

  /** Adds an operation of squall's workloads, such as "set.add". */
  public void handle(String name, Handler<C> handler) {
    requireNew(name, handlers.containsKey(name));
    handlers.put(name, handler);
  }

  /** Adds an operation to the workload {@code own}. The result sets how it is drawn. */
  public Operation operation(String name, Handler<C> handler) {
    requireNew(name, operations.containsKey(name));
    operations.put(name, handler);
    var drawn = new Operation(name);
    draws.add(drawn);
    return drawn;
  }

  /** Adds a property that must become true after the faults. */
  public void eventually(String name, Property<C> property) {
    requireNew(name, properties.containsKey(name) || checks.containsKey(name));
    properties.put(name, property);
  }

  /** Adds a check that runs at the end. It is repeated if the system does not answer. */
  public void finalCheck(String name, Check<C> check) {
    requireNew(name, properties.containsKey(name) || checks.containsKey(name));
    checks.put(name, check);
    lastCheck = name;
  }

  /** Lets squall check that the operations are linearizable. */
  public void model(Model model) {
    requireNew("model", this.model != null);
    this.model = Objects.requireNonNull(model);
  }

  /** Serves squall's requests, and exits when its input ends. */
  public void serve() {
    Class<?> caller =
        StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE).getCallerClass();
    Origin.setWorkload(caller);
    AssertStatements.require(caller);
    new Protocol<>(this, caller.getName()).serve();
    // The threads and shutdown hooks of drivers could keep the program alive.
    Runtime.getRuntime().halt(0);
  }

  private static void requireNew(String name, boolean isDefined) {
    if (isDefined) {
      throw new Mistake("`" + name + "` is defined twice");
    }
  }
}
