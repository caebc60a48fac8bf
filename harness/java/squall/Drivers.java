package squall;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Finds a driver in a process's connection. This package does not see what a driver sends. */
final class Drivers {
  private static final int DEPTH = 4;
  private static final int WIDTH = 50;

  /** The classes of the JDK, apart from JDBC's, that can reach the system. */
  private static final List<String> OF_NETWORK =
      List.of("jdk.internal.net.http.", "sun.nio.ch.", "java.net.Socket", "sun.security.ssl.");

  private Drivers() {}

  static boolean areIn(Object connection) {
    return areIn(connection, DEPTH);
  }

  private static boolean areIn(Object part, int depth) {
    if (part == null || part.getClass().getPackageName().equals("squall")) {
      return false;
    }
    String name = part.getClass().getName();
    // A logger or a parser cannot be closed.
    return part instanceof java.sql.Wrapper
        || OF_NETWORK.stream().anyMatch(name::startsWith)
        || part instanceof AutoCloseable && !Origin.isOwnClass(name)
        || depth > 0 && partsOf(part).limit(WIDTH).anyMatch(it -> areIn(it, depth - 1));
  }

  /** Another process may be changing a collection that they share. */
  private static Stream<?> copyOf(Collection<?> items) {
    try {
      return Stream.of(items.toArray());
    } catch (ConcurrentModificationException | IndexOutOfBoundsException changed) {
      return Stream.empty();
    }
  }

  /** A library's field may have a type of an optional dependency that is missing. */
  private static Field[] fieldsOf(Class<?> type) {
    try {
      return type.getDeclaredFields();
    } catch (LinkageError missing) {
      return new Field[0];
    }
  }

  private static Stream<?> partsOf(Object whole) {
    if (whole instanceof Collection<?> items) {
      return copyOf(items);
    } else if (whole instanceof Map<?, ?> map) {
      return copyOf(map.values());
    }
    var parts = new ArrayList<Object>();
    for (Class<?> type = whole.getClass(); type != null; type = type.getSuperclass()) {
      for (Field field : fieldsOf(type)) {
        // The JDK's own classes are closed.
        if (!Modifier.isStatic(field.getModifiers()) && field.trySetAccessible()) {
          try {
            parts.add(field.get(whole));
          } catch (IllegalAccessException error) {
            throw new IllegalStateException(error);
          }
        }
      }
    }
    return parts.stream();
  }
}
