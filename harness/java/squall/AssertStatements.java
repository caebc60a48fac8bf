package squall;

import java.io.IOException;
import java.io.InputStream;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.List;
import java.util.stream.Stream;

/** Java skips {@code assert} without {@code -ea}, so a check that uses it could never fail. */
final class AssertStatements {
  private AssertStatements() {}

  /** Refuses a workload without assertions if a class in its folder or jar has one. */
  static void require(Class<?> workload) {
    if (workload.desiredAssertionStatus()) {
      return;
    }
    String found;
    try {
      found = find(workload);
    } catch (IOException | URISyntaxException | RuntimeException unreadable) {
      found = "a class that cannot be read";
    }
    if (found != null) {
      throw new Mistake("Java would skip `assert` in " + found + "; add `-ea` to the client's command");
    }
  }

  private static String find(Class<?> workload) throws IOException, URISyntaxException {
    CodeSource source = workload.getProtectionDomain().getCodeSource();
    Path place = Path.of(source.getLocation().toURI());
    if (Files.isDirectory(place)) {
      return findBelow(place);
    }
    if (place.toString().endsWith(".jar")) {
      try (FileSystem jar = FileSystems.newFileSystem(place)) {
        return findBelow(jar.getPath("/"));
      }
    }
    // A program that is run from its source has no class files.
    String name = workload.getName().replace('.', '/') + ".class";
    try (InputStream file = workload.getResourceAsStream("/" + name)) {
      return hasAssert(file.readAllBytes()) ? name : null;
    }
  }

  private static String findBelow(Path root) throws IOException {
    List<Path> classes;
    try (Stream<Path> all = Files.walk(root)) {
      classes = all.filter(it -> it.toString().endsWith(".class")).sorted().toList();
    }
    for (Path file : classes) {
      Path name = root.relativize(file);
      if (!name.startsWith("squall") && hasAssert(Files.readAllBytes(file))) {
        return name.toString();
      }
    }
    return null;
  }

  /** The compiler adds this field to each class that has the statement. */
  private static boolean hasAssert(byte[] code) {
    return new String(code, StandardCharsets.ISO_8859_1).contains("$assertionsDisabled");
  }
}
