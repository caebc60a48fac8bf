package squall;

import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * A key, an argument or a result, as immutable JSON. Values of equal JSON are {@code equals}, and
 * 1.0 is 1. Reading one as another type is a bug of the test.
 */
public final class Value {
  public static final Value NULL = new Value(null);

  /** Null, a Boolean, Long, Double or String, or a list or sorted map of values. */
  final Object content;

  Value(Object content) {
    this.content = content;
  }

  /**
   * Converts null, booleans, numbers, strings, enums and UUIDs, and lists, arrays, maps and records
   * of them.
   */
  public static Value of(Object object) {
    return object instanceof Value value ? value : new Value(Conversion.contentOf(object));
  }

  /** Reads JSON. It throws {@link Info} for any other text, because a fault can cut a reply. */
  public static Value parse(String json) {
    return JsonReader.read(json);
  }

  public boolean isNull() {
    return content == null;
  }

  public boolean asBoolean() {
    return as(Boolean.class, "a boolean");
  }

  public long asLong() {
    return as(Long.class, "an integer");
  }

  public int asInt() {
    return Math.toIntExact(asLong());
  }

  public double asDouble() {
    return as(Number.class, "a number").doubleValue();
  }

  public String asString() {
    return as(String.class, "a string");
  }

  /** The items. Its {@code contains} and {@code indexOf} convert their argument to a value. */
  public List<Value> asList() {
    return as(Items.class, "a list");
  }

  @SuppressWarnings("unchecked")
  public Map<String, Value> asMap() {
    return as(Map.class, "an object");
  }

  public Value get(int index) {
    return asList().get(index);
  }

  /** A field that must exist, because a misspelt name could make a check pass. */
  public Value get(String name) {
    if (!asMap().containsKey(name)) {
      throw new Mistake(Output.cut(json(), 300) + " has no field `" + name + "`");
    }
    return asMap().get(name);
  }

  /** A field, or {@code otherwise} if it is missing or null. */
  public Value get(String name, Object otherwise) {
    Value field = asMap().getOrDefault(name, NULL);
    return field.isNull() ? of(otherwise) : field;
  }

  /** Whether this equals {@code Value.of(other)}. */
  public boolean matches(Object other) {
    return equals(of(other));
  }

  public String json() {
    return JsonWriter.write(this);
  }

  /** A string without quotes, and anything else as JSON. */
  @Override
  public String toString() {
    return content instanceof String text ? text : json();
  }

  /**
   * Refuses anything but values and null: it would always differ, and a check would give a wrong
   * verdict.
   */
  @Override
  public boolean equals(Object other) {
    if (other != null && !(other instanceof Value)) {
      throw new Mistake(
          "a Value never equals a " + other.getClass().getName() + "; use matches() or Value.of()");
    }
    return other instanceof Value value && Objects.equals(content, value.content);
  }

  /**
   * That of the content, so that a search in a set of plain numbers or strings reaches {@link
   * #equals}.
   */
  @Override
  public int hashCode() {
    return Objects.hashCode(content);
  }

  private <T> T as(Class<T> type, String name) {
    if (!type.isInstance(content)) {
      throw new Mistake(Output.cut(json(), 300) + " is not " + name);
    }
    return type.cast(content);
  }

  static final class Items extends AbstractList<Value> {
    private final List<Value> items = new ArrayList<>();

    Items(Collection<?> objects) {
      for (Object object : objects) {
        items.add(Value.of(object));
      }
    }

    @Override
    public Value get(int index) {
      return items.get(index);
    }

    @Override
    public int size() {
      return items.size();
    }

    @Override
    public boolean contains(Object object) {
      return indexOf(object) >= 0;
    }

    @Override
    public int indexOf(Object object) {
      return items.indexOf(Value.of(object));
    }

    @Override
    public int lastIndexOf(Object object) {
      return items.lastIndexOf(Value.of(object));
    }
  }
}
