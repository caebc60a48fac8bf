package squall;

import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** How an operation of the workload {@code own} is drawn. */
public final class Operation {
  private final String name;
  private Function<Draw, ?> key = draw -> null;
  private Function<Draw, ?> value = draw -> null;
  private double weight = 1;
  private boolean readOnly;

  Operation(String name) {
    this.name = name;
  }

  public Operation key(Function<Draw, ?> draw) {
    key = draw;
    return this;
  }

  public Operation value(Function<Draw, ?> draw) {
    value = draw;
    return this;
  }

  /** How often it is chosen, relative to the others. The default is 1. */
  public Operation weight(double weight) {
    if (weight <= 0 || !Double.isFinite(weight)) {
      throw new Mistake("a weight must be above 0, not " + weight);
    }
    this.weight = weight;
    return this;
  }

  /** Says that it changes nothing. */
  public Operation readOnly() {
    readOnly = true;
    return this;
  }

  static Map<String, Object> generate(List<Operation> all, Value request) {
    var draw = new Draw(request);
    double rest = draw.nextDouble() * all.stream().mapToDouble(it -> it.weight).sum();
    var others = all.iterator();
    Operation chosen;
    do {
      chosen = others.next();
      rest -= chosen.weight;
    } while (rest >= 0 && others.hasNext());
    // The functions that draw a key may count, so they do not run for an operation that is discarded.
    if (!request.get("only", List.of(chosen.name)).asList().contains(Value.of(chosen.name))) {
      return Map.of("f", chosen.name);
    }
    Value key = Value.of(chosen.key.apply(draw));
    Value value = Value.of(chosen.value.apply(draw));
    return Map.of("f", chosen.name, "key", key, "value", value, "read_only", chosen.readOnly);
  }
}
