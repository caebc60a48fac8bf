package squall;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Java skips {@code assert} without {@code -ea}, so a check that uses it could never fail. */
final class AssertStatements {
  /** The compiler adds this field to each class that has the statement. */
  private static final Pattern IN_CLASS = Pattern.compile("\\$assertionsDisabled");

  private static final Pattern IN_SOURCE = Pattern.compile("\\bassert\\b");

  /** Comments, text blocks, strings and characters. */
  private static final Pattern NO_CODE =
      Pattern.compile(
          "(?s)//[^\\n]*+|/\\*.*?\\*/|\"\"\".*?\"\"\"|\"(?:[^\"\\\\]++|\\\\.)*+\"|'\\\\?.'");

  private AssertStatements() {}

  /** Refuses a workload without assertions if its jar or a folder of the class path has one. */
  static void require(Class<?> workload) {
    if (workload.desiredAssertionStatus()) {
      return;
    }
    String found;
    try {
      found = find(workload);
    } catch (IOException | URISyntaxException | RuntimeException unreadable) {
      found = "any class that cannot be read (" + unreadable + ")";
    }
    if (found != null) {
      throw new Mistake("Java would skip `assert` in " + found + "; add `-ea` to the client's command");
    }
  }

  private static String find(Class<?> workload) throws IOException, URISyntaxException {
    Path place = Path.of(workload.getProtectionDomain().getCodeSource().getLocation().toURI());
    List<Path> folders = new ArrayList<>();
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
      folders.add(Path.of(entry));
    }
    folders.removeIf(it -> it.toString().isEmpty() || !Files.isDirectory(it));
    String found;
    if (place.toString().endsWith(".java")) {
      // Java looks for other sources from the root of the packages on.
      Path root = place.getParent();
      String folder = workload.getPackageName().replace('.', '/');
      if (!folder.isEmpty() && root.endsWith(folder)) {
        root = root.resolve("../".repeat(Path.of(folder).getNameCount())).normalize();
      }
      found = findBelow(root, ".java", IN_SOURCE);
    } else if (Files.isDirectory(place)) {
      found = findBelow(place, ".class", IN_CLASS);
    } else {
      try (FileSystem jar = FileSystems.newFileSystem(place)) {
        found = findBelow(jar.getPath("/"), ".class", IN_CLASS);
      }
    }
    for (Path folder : folders) {
      found = found == null ? findBelow(folder, ".class", IN_CLASS) : found;
    }
    return found;
  }

  private static String findBelow(Path root, String ending, Pattern sign) throws IOException {
    List<Path> files;
    try (Stream<Path> all = Files.walk(root)) {
      files = all.filter(it -> it.toString().endsWith(ending) && Files.isRegularFile(it)).sorted().toList();
    }
    for (Path file : files) {
      Path name = root.relativize(file);
      String text = Files.readString(file, StandardCharsets.ISO_8859_1);
      String code = sign == IN_SOURCE ? NO_CODE.matcher(text).replaceAll(" ") : text;
      if (!name.startsWith("squall") && sign.matcher(code).find()) {
        return name.toString();
      }
    }
    return null;
  }
}
