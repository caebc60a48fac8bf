import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** The application of store/front.c in Java. Arguments: the database's host, and a file to copy at the start. */
final class Front {
    private final String host;
    private Socket database;
    private InputStream replies;

    private Front(String host) {
        this.host = host;
    }

    private static byte[] line(InputStream in) throws IOException {
        var line = new ByteArrayOutputStream();
        for (int next = 0; next != '\n'; line.write(next)) {
            if ((next = in.read()) < 0) throw new EOFException();
        }
        return line.toByteArray();
    }

    private void hangUp() throws IOException {
        if (database != null) database.close();
        database = null;
    }

    private byte[] forward(byte[] request) throws IOException {
        for (int attempt = 0; attempt < 2; attempt++) {
            try {
                if (database == null) {
                    database = new Socket();
                    database.connect(new InetSocketAddress(host, 7000), 2000);
                    database.setSoTimeout(2000);
                    replies = new BufferedInputStream(database.getInputStream());
                }
                database.getOutputStream().write(request);
                return line(replies);
            } catch (IOException lost) {
                hangUp();
            }
        }
        return "{\"type\":\"info\"}\n".getBytes();
    }

    private void converse(Socket client) {
        try (client) {
            try {
                for (var requests = new BufferedInputStream(client.getInputStream()); ; ) {
                    client.getOutputStream().write(forward(line(requests)));
                }
            } finally {
                hangUp();
            }
        } catch (IOException ended) {
            // The client has left.
        }
    }

    public static void main(String[] arguments) throws IOException {
        Files.copy(Path.of(arguments[1]), Path.of("copy"), StandardCopyOption.REPLACE_EXISTING);
        try (var door = new ServerSocket(7000, 1024)) {
            while (true) {
                Socket client = door.accept();
                new Thread(() -> new Front(arguments[0]).converse(client)).start();
            }
        }
    }
}
