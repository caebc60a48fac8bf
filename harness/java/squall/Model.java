package squall;

import java.util.List;
import java.util.function.BiFunction;

/** A sequential specification, which each key follows by itself. States and results are JSON. */
public final class Model {
  /** The next state, and the result that the operation must have. */
  public record Step(Object state, Object result) {}

  private final Value initial;
  private final BiFunction<Value, Op, List<Step>> steps;

  private Model(Object initial, BiFunction<Value, Op, List<Step>> steps) {
    this.initial = Value.of(initial);
    this.steps = steps;
  }

  public static Model of(Object initial, BiFunction<Value, Op, Step> step) {
    return new Model(initial, (state, op) -> List.of(step.apply(state, op)));
  }

  /** A model whose function returns every possible step. */
  public static Model nondeterministic(Object initial, BiFunction<Value, Op, List<Step>> steps) {
    return new Model(initial, steps);
  }

  /** Answers the requests init and step. */
  List<Value> statesAfter(Value request) {
    if (request.get("type").matches("init")) {
      return List.of(initial);
    }
    var op = new Op(request.get("operation"));
    return steps.apply(request.get("state", null), op).stream()
        .filter(step -> op.outcome() != Outcome.OK || op.result().matches(step.result()))
        .map(step -> Value.of(step.state()))
        .toList();
  }
}
