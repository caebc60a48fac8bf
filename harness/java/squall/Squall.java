package squall;

import java.util.List;
import java.util.Map;

/** What the functions of a {@link Workload} can assert and ask. */
public final class Squall {
  private Squall() {}

  /** Asserts a property; the run is invalid if it is ever false. Use a fixed name. */
  public static void always(String name, boolean holds) {
    always(name, holds, "");
  }

  /**
   * The details explain a violation, and {@code ops} are the operations of a history that show it.
   */
  public static void always(String name, boolean holds, Object details, Op... ops) {
    always(name, holds, details, List.of(ops));
  }

  public static void always(String name, boolean holds, Object details, List<Op> ops) {
    Assertions.report("always", name, holds, details, ops);
  }

  /** Asserts that the run reaches a situation; it is unknown if this is never true. */
  public static void sometimes(String name, boolean holds) {
    Assertions.report("sometimes", name, holds, "", List.of());
  }

  /** The options of the target, as an object. */
  public static Value options() {
    return Protocol.hello().get("options", Map.of());
  }

  public static List<Node> nodes() {
    return Protocol.hello().get("nodes", List.of()).asList().stream().map(Node::new).toList();
  }

  public static List<Node> nodes(String role) {
    List<Node> found = nodes().stream().filter(node -> node.role().equals(role)).toList();
    if (found.isEmpty()) {
      List<String> roles = nodes().stream().map(Node::role).distinct().toList();
      throw new Mistake("no role is named `" + role + "`; there are: " + String.join(", ", roles));
    }
    return found;
  }
}
