package squall;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Reads squall's requests, and answers them or passes them to their processes. */
final class Protocol<C> {
  private static volatile Value hello;

  private final Workload<C> workload;
  private final String name;
  private final Map<Value, ClientProcess<C>> processes = new HashMap<>();

  Protocol(Workload<C> workload, String name) {
    this.workload = workload;
    this.name = name;
  }

  /** squall's first message. */
  static Value hello() {
    if (hello == null) {
      throw new Mistake("options and nodes are known only once serve() runs");
    }
    return hello;
  }

  static void reply(Value request, Map<String, Object> answer) {
    var message = new HashMap<>(answer);
    message.put("process", request.get("process"));
    message.put("id", request.get("id"));
    Output.send(message);
  }

  void serve() {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    input.lines().filter(line -> !line.isBlank()).forEach(this::take);
  }

  private void take(String line) {
    try {
      dispatch(Value.parse(line));
    } catch (Throwable error) {
      Output.sendError(error);
    }
  }

  private void dispatch(Value request) {
    Value process = request.get("process", null);
    switch (request.get("type", "").toString()) {
      case "hello" -> {
        hello = request;
        Output.send(greeting());
      }
      case "generate" -> reply(request, ok(Operation.generate(workload.draws, request)));
      case "init", "step" -> reply(request, ok(workload.model.statesAfter(request)));
      case "open" -> {
        processes.put(process, new ClientProcess<>(workload));
        processes.get(process).take(request);
      }
      case "setup", "invoke", "history", "evaluate" -> processes.get(process).take(request);
      case "close" -> {
        if (processes.containsKey(process)) {
          processes.remove(process).close();
        }
      }
      default -> {
        // A later squall may have more messages.
      }
    }
  }

  static Map<String, Object> ok(Object value) {
    return Map.of("type", "ok", "value", value);
  }

  private Map<String, Object> greeting() {
    var answer =
        new HashMap<String, Object>(Map.of("type", "hello", "protocol", 1, "client", name));
    answer.put("supports", List.copyOf(workload.handlers.keySet()));
    var operations = List.copyOf(workload.operations.keySet());
    var properties = List.copyOf(workload.properties.keySet());
    var checks = List.copyOf(workload.checks.keySet());
    boolean model = workload.model != null;
    if (model || operations.size() + properties.size() + checks.size() > 0) {
      answer.put(
          "own",
          Map.of(
              "operations", operations, "eventually", properties, "final", checks, "model", model));
    }
    return answer;
  }
}
