package squall;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;

/**
 * An operation. Only those of a history have a process and times; they and those of a model have an
 * outcome.
 */
public final class Op {
  private static final int CITED_MAX = 20;

  private final Value message;
  private final Map<String, Object> meta;
  private final List<Map<String, String>> attempts = new ArrayList<>();

  Op(Value message) {
    this(message, new HashMap<>(message.get("meta", Map.of()).asMap()));
  }

  Op(Value message, Map<String, Object> meta) {
    this.message = message;
    this.meta = meta;
  }

  public String f() {
    return message.get("f").asString();
  }

  public Value key() {
    return message.get("key", null);
  }

  public Value value() {
    return message.get("value", null);
  }

  /** Records something with the answer: "revision", "node", or anything else. */
  public void meta(String name, Object value) {
    meta.put(name, Value.of(value));
  }

  /** What was recorded, or the null value. */
  public Value meta(String name) {
    return Value.of(meta.get(name));
  }

  public Outcome outcome() {
    return Outcome.valueOf(message.get("outcome").asString().toUpperCase(Locale.ROOT));
  }

  /** What its function returned; the null value unless the outcome is OK. */
  public Value result() {
    return message.get("result", null);
  }

  public long process() {
    return message.get("process").asLong();
  }

  /** Nanoseconds since the run began. */
  public long start() {
    return message.get("start").asLong();
  }

  /** The time of the answer. After INFO the operation may take effect later. */
  public long end() {
    return message.get("end").asLong();
  }

  /**
   * Calls {@code attempt} until it returns, and records each try as "attempts". It fails only if
   * all tries do.
   */
  public <T> T retry(int times, Duration pause, Callable<T> attempt) throws Exception {
    if (times < 1) {
      throw new Mistake("retry needs at least 1 try, not " + times);
    }
    meta.put("attempts", attempts);
    Call call = Call.current();
    // What the operation did before the first try may have had an effect.
    boolean wasConnected = call.connected;
    for (int left = times - 1; ; left--) {
      call.connected = wasConnected;
      try {
        T result = attempt.call();
        attempts.add(Map.of("outcome", "ok"));
        return result;
      } catch (Exception error) {
        if (Errors.isBug(error, call.hasWorked)) {
          throw error;
        }
        meta.putAll(Errors.ownSource(error));
        attempts.add(
            Map.of(
                "outcome",
                call.isCertain(error) ? "fail" : "info",
                "error",
                Errors.describe(error)));
        if (left == 0) {
          throw allTriesFailed() ? error : new Info(Errors.describe(error));
        }
      } finally {
        call.connected |= !allTriesFailed();
      }
      Thread.sleep(pause.toMillis());
    }
  }

  private boolean allTriesFailed() {
    return attempts.stream().allMatch(it -> it.get("outcome").equals("fail"));
  }

  @Override
  public String toString() {
    return f() + "(" + key().json() + ", " + value().json() + ")";
  }

  static List<Value> indexes(List<Op> ops) {
    return ops.stream()
        .map(op -> op.message.get("index", null))
        .filter(index -> !index.isNull())
        .limit(CITED_MAX)
        .toList();
  }
}
