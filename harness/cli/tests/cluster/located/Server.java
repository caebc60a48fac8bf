import java.io.FileOutputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;

/** Appends each request to a file that it never flushes, and answers with the file. */
final class Server {
    static void store(FileOutputStream file, byte[] request, int len) throws IOException {
        file.write(request, 3, len - 3); // inner
    }

    static void serve(FileOutputStream file, Socket peer) throws IOException {
        byte[] request = new byte[99];
        int len = peer.getInputStream().read(request);
        if (len >= 3) {
            store(file, request, len); // outer
            peer.getOutputStream().write("ok".concat(Files.readString(Path.of("numbers"))).getBytes());
        }
    }

    public static void main(String[] args) throws IOException {
        try (var file = new FileOutputStream("numbers", true); var listener = new ServerSocket(7000)) {
            while (true) {
                try (Socket peer = listener.accept()) {
                    serve(file, peer);
                }
            }
        }
    }
}
