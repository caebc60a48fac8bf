package squall;

import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/** Writes a value on one line. */
final class JsonWriter {
  private final StringBuilder out = new StringBuilder();

  static String write(Value value) {
    var writer = new JsonWriter();
    writer.value(value);
    return writer.out.toString();
  }

  private void value(Value value) {
    String separator = "";
    if (value.content instanceof String text) {
      string(text);
    } else if (value.content instanceof List) {
      out.append('[');
      for (Value item : value.asList()) {
        out.append(separator);
        value(item);
        separator = ",";
      }
      out.append(']');
    } else if (value.content instanceof Map) {
      out.append('{');
      for (var field : value.asMap().entrySet()) {
        out.append(separator);
        string(field.getKey());
        out.append(':');
        value(field.getValue());
        separator = ",";
      }
      out.append('}');
    } else {
      out.append(value.content);
    }
  }

  private void string(String text) {
    out.append('"');
    for (char c : text.toCharArray()) {
      if (c == '"' || c == '\\') {
        out.append('\\').append(c);
      } else if (c < ' ') {
        out.append("\\u").append(HexFormat.of().toHexDigits(c));
      } else {
        out.append(c);
      }
    }
    out.append('"');
  }
}
