package squall;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * What a command found, and its JSON document. One that passed has violations if the campaign
 * expects them.
 */
public record Result(List<Violation> violations, Value data) {
  /** A property that was violated, or an anomaly. */
  public record Violation(String name, String explanation) {}

  static Result of(Value data) {
    var verdicts = new ArrayList<>(List.of(data));
    for (Value run : data.get("runs", List.of()).asList()) {
      verdicts.addAll(run.get("checks", Map.of()).asMap().values());
    }
    List<Violation> violations =
        verdicts.stream()
            .flatMap(verdict -> verdict.get("anomalies", List.of()).asList().stream())
            .map(
                it ->
                    new Violation(it.get("type").toString(), it.get("explanation", "").toString()))
            .toList();
    return new Result(violations, data);
  }

  Result require(boolean passed, String log) {
    if (passed) {
      return this;
    }
    List<String> first = violations.stream().limit(5).map(Violation::explanation).toList();
    String why = first.isEmpty() ? data.get("reason", "").toString() : String.join("\n", first);
    throw new VerdictError("squall did not pass: " + (why + "\n" + log).strip(), this);
  }
}
