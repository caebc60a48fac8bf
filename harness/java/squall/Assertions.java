package squall;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Reports each property as often as squall records it. */
final class Assertions {
  private static final int FAILURES_MAX = 10;
  private static final Map<List<Object>, Long> COUNTS = new ConcurrentHashMap<>();

  private Assertions() {}

  static void report(String kind, String name, boolean holds, Object details, List<Op> ops) {
    boolean isViolation = kind.equals("always") && !holds;
    if (isViolation && !Call.current().violated.contains(name)) {
      Call.current().violated.add(name);
    }
    if (COUNTS.merge(List.of(kind, name, holds), 1L, Long::sum)
        > (isViolation ? FAILURES_MAX : 1)) {
      return;
    }
    var message = new HashMap<String, Object>(Map.of("type", "assert", "kind", kind, "name", name));
    message.put("holds", holds);
    message.put("details", isViolation ? Output.cut(String.valueOf(details), 1000) : "");
    message.put("operations", isViolation ? Op.indexes(ops) : List.of());
    Output.send(message);
  }

  /** The number of all assertions so far. */
  static long count() {
    return COUNTS.values().stream().reduce(0L, Long::sum);
  }
}
