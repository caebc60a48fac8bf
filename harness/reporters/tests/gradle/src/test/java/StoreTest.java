import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import org.junit.jupiter.api.*;

class StoreTest {
  static void connect() {
    try (Socket closed = new Socket()) {
      closed.bind(new InetSocketAddress("127.0.0.1", 0));
      new Socket("127.0.0.1", closed.getLocalPort()).close();
    } catch (IOException error) {
      throw new IllegalStateException("no store", error);
    }
  }

  @Test void passes() { Assertions.assertNull(System.getenv("SQUALL_CASES")); }

  @Test @Disabled void skips() {}

  @Test void asserts() { Assertions.assertEquals(2, 1); }

  @Test void connects() { connect(); }

  @Test void spawns() throws InterruptedException {
    Thread check = new Thread(() -> { throw new AssertionError("lost in thread"); });
    check.start();
    check.join();
  }

  @Test void disposes() throws Exception {
    try (AutoCloseable store = StoreTest::connect) {
      Integer.parseInt(null);
    }
  }
}

class BrokenTest {
  @BeforeAll static void open() { StoreTest.connect(); }

  @Test void fixture() {}
}
