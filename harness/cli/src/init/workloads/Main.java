import java.util.HashSet;
import java.util.List;
import squall.Draw;
import squall.Node;
import squall.Outcome;
import squall.Squall;
import squall.Workload;

/**
 * Fill in `store` and `load` with this project's own code. Let errors of connections through. The jars that they need go
 * into `lib` beside this file, for example by `mvn dependency:copy-dependencies -DoutputDirectory=squall-workload/lib`,
 * or by a Gradle task of the type `Copy` from `configurations.runtimeClasspath`.
 */
class Main {
  /** Stores an item at `node.host()` and `node.port()`, and returns once that is acknowledged. */
  static void store(Node node, long item) throws Exception {
    throw new UnsupportedOperationException("fill in `store`");
  }

  /** Returns all stored items. */
  static List<Long> load(Node node) throws Exception {
    throw new UnsupportedOperationException("fill in `load`");
  }

  public static void main(String[] args) {
    var test = Workload.create();

    test.operation("add", (node, op) -> {
      store(node, op.value().asLong());
      return null;
    }).value(Draw::unique);

    test.finalCheck("audit", (node, history) -> {
      var items = load(node);
      var stored = new HashSet<>(items);
      Squall.always("nothing is stored twice", stored.size() == items.size(), items.size() - stored.size() + " copies");
      for (var op : history.of("add", Outcome.OK)) {
        Squall.always("nothing is lost", stored.contains(op.value().asLong()), "item " + op.value(), op);
      }
    });

    test.serve();
  }
}
