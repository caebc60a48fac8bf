package squall;

import java.net.Socket;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;

/** The request that a thread is serving. */
final class Call {
  private static final ThreadLocal<Call> CURRENT = new ThreadLocal<>();

  /**
   * A thread of the user's may work for any operation, so once one connects, no connection is known
   * to be the first.
   */
  private static volatile boolean othersConnect;

  /** The connections that have outlived their requests. Any process may use them. */
  private static final Set<Socket> KEPT = Collections.newSetFromMap(new WeakHashMap<>());

  final Map<String, Object> meta = Collections.synchronizedMap(new HashMap<>());
  final List<String> violated = new ArrayList<>();
  final List<Socket> sockets = new ArrayList<>();

  /** Whether the function has returned before in this program. */
  final boolean hasWorked;

  /** Whether the current attempt has made a connection already. */
  boolean connected;

  /** The address of an operation's process. It tells the package's traffic from that of drivers. */
  String bind = "";

  private Call(boolean hasWorked) {
    this.hasWorked = hasWorked;
  }

  static Call begin(boolean hasWorked) {
    CURRENT.set(new Call(hasWorked));
    return CURRENT.get();
  }

  /** In a thread of the user's, this is a call that nobody reads. */
  static Call current() {
    Call call = CURRENT.get();
    return call == null ? new Call(false) : call;
  }

  /** The current call, for a thread that is about to connect. */
  static Call connecting() {
    if (CURRENT.get() == null) {
      othersConnect = true;
    }
    return current();
  }

  boolean mayHaveSent() {
    return connected || othersConnect || keepsConnection();
  }

  static synchronized boolean keepsConnection() {
    KEPT.removeIf(Socket::isClosed);
    return !KEPT.isEmpty();
  }

  void end() {
    synchronized (Call.class) {
      sockets.stream().filter(socket -> !socket.isClosed()).forEach(KEPT::add);
    }
  }

  /** Whether an attempt that ends with this error had no effect. Connections may follow a refusal. */
  boolean isCertain(Exception error) {
    return error instanceof Fail fail && !(fail.isRefusal && mayHaveSent());
  }
}
