package squall;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads one JSON document. */
final class JsonReader {
  private static final Pattern NUMBER =
      Pattern.compile("-?(?:0|[1-9]\\d*)((?:\\.\\d+)?(?:[eE][-+]?\\d+)?)");

  private final String text;
  private int at;

  private JsonReader(String text) {
    this.text = text;
  }

  static Value read(String text) {
    var reader = new JsonReader(text);
    Object document = reader.value();
    reader.skipSpace();
    reader.require(reader.at == text.length());
    return Value.of(document);
  }

  private Object value() {
    if (take("\"")) {
      return string();
    } else if (take("{")) {
      return object();
    } else if (take("[")) {
      return list();
    } else if (take("null")) {
      return null;
    } else if (take("true")) {
      return true;
    } else if (take("false")) {
      return false;
    }
    Matcher number = NUMBER.matcher(text).region(at, text.length());
    require(number.lookingAt());
    at = number.end();
    return number.group(1).isEmpty()
        ? new BigInteger(number.group())
        : Double.valueOf(number.group());
  }

  private Map<String, Object> object() {
    var fields = new HashMap<String, Object>();
    while (!take("}")) {
      require((fields.isEmpty() || take(",")) && take("\""));
      String name = string();
      require(take(":"));
      fields.put(name, value());
    }
    return fields;
  }

  private List<Object> list() {
    var items = new ArrayList<Object>();
    while (!take("]")) {
      require(items.isEmpty() || take(","));
      items.add(value());
    }
    return items;
  }

  private String string() {
    var out = new StringBuilder();
    for (char c = next(); c != '"'; c = next()) {
      out.append(c == '\\' ? escaped() : c);
    }
    return out.toString();
  }

  private char escaped() {
    char letter = next();
    if (letter == 'u') {
      for (int digit = 0; digit < 4; digit++) {
        require(HexFormat.isHexDigit(next()));
      }
      return (char) HexFormat.fromHexDigits(text, at - 4, at);
    }
    int index = "\"\\/bfnrt".indexOf(letter);
    require(index >= 0);
    return "\"\\/\b\f\n\r\t".charAt(index);
  }

  private char next() {
    require(at < text.length());
    return text.charAt(at++);
  }

  private boolean take(String token) {
    skipSpace();
    boolean isNext = text.startsWith(token, at);
    at += isNext ? token.length() : 0;
    return isNext;
  }

  private void skipSpace() {
    while (at < text.length() && " \t\r\n".indexOf(text.charAt(at)) >= 0) {
      at++;
    }
  }

  private void require(boolean isValid) {
    if (!isValid) {
      throw new Info("invalid JSON at character " + at + ": " + Output.cut(text, 200));
    }
  }
}
