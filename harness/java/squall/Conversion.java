package squall;

import java.lang.reflect.Array;
import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/** Gives each Java object that is JSON one form, and refuses what JSON would change. */
final class Conversion {
  /** Up to here a whole float is the same as the integer. */
  private static final double EXACT_MAX = 0x1p53;

  private Conversion() {}

  static Object contentOf(Object object) {
    if (object == null || object instanceof Boolean) {
      return object;
    } else if (object instanceof CharSequence
        || object instanceof Character
        || object instanceof UUID) {
      return object.toString();
    } else if (object instanceof Enum<?> constant) {
      return constant.name();
    } else if (object instanceof Number number) {
      return number(number);
    } else if (object instanceof Set) {
      throw new Mistake("a set is not JSON, because it has no order; pass a sorted list");
    } else if (object instanceof Collection<?> items) {
      return new Value.Items(items);
    } else if (object instanceof Map<?, ?> map) {
      return fields(map);
    } else if (object instanceof Node.Response) {
      throw new Mistake("a response is not JSON; pass its status(), text() or json()");
    } else if (object instanceof Record record) {
      return fields(components(record));
    } else if (object.getClass().isArray()) {
      var items = new Object[Array.getLength(object)];
      Arrays.setAll(items, index -> Array.get(object, index));
      return new Value.Items(Arrays.asList(items));
    } else if (object.getClass().getName().equals("kotlin.Unit")) {
      return null;
    }
    throw new Mistake(
        "a " + object.getClass().getName() + " is not JSON; pass a map, list or record");
  }

  private static Object number(Number number) {
    if (number instanceof Long || number instanceof Integer) {
      return number.longValue();
    }
    if (!Double.isFinite(number.doubleValue())) {
      throw new Mistake(number + " is not JSON");
    }
    if (number instanceof Double || number instanceof Float) {
      double real = number.doubleValue();
      if (real == Math.rint(real) && Math.abs(real) <= EXACT_MAX) {
        return (long) real;
      }
      return real;
    }
    BigDecimal exact = new BigDecimal(number.toString()).stripTrailingZeros();
    if (exact.scale() > 0) {
      return number(exact.doubleValue());
    }
    if (exact.toBigInteger().bitLength() >= Long.SIZE) {
      throw new Mistake(number + " has more than the 64 bits of an integer in JSON; pass a string");
    }
    return exact.longValue();
  }

  private static Map<String, Value> fields(Map<?, ?> map) {
    var fields = new TreeMap<String, Value>();
    map.forEach(
        (key, value) -> {
          if (fields.put(Value.of(key).toString(), Value.of(value)) != null) {
            throw new Mistake("two keys of a map are `" + key + "` in JSON");
          }
        });
    return Collections.unmodifiableMap(fields);
  }

  private static Map<String, Object> components(Record record) {
    var components = new HashMap<String, Object>();
    for (RecordComponent component : record.getClass().getRecordComponents()) {
      var accessor = component.getAccessor();
      accessor.trySetAccessible();
      try {
        components.put(component.getName(), accessor.invoke(record));
      } catch (ReflectiveOperationException error) {
        throw new Mistake("cannot read " + accessor + ": " + error);
      }
    }
    return components;
  }
}
