package squall;

/**
 * An operation of a history for {@link Runner#check}. Its times have any unit, and its end is null
 * if its outcome is unknown.
 */
public record Span(String f, Object key, Object input, Object output, long start, Long end) {
  public static Span ok(String f, Object key, Object input, Object output, long start, long end) {
    return new Span(f, key, input, output, start, end);
  }

  /** An operation that may or may not have taken effect. */
  public static Span unknown(String f, Object key, Object input, long start) {
    return new Span(f, key, input, null, start, null);
  }
}
