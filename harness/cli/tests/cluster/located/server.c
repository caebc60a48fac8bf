/* Appends each request to a file that it never flushes, and answers with the file. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <unistd.h>

static void store(int file, const char *data, ssize_t len) {
    if (write(file, data, len) != len) _exit(1); // inner
}

static void serve(int file, int peer) {
    char request[99], reply[9999] = "ok";
    ssize_t len = read(peer, request, sizeof request);
    if (len >= 3) {
        store(file, request + 3, len - 3); // outer
        send(peer, reply, 2 + pread(file, reply + 2, sizeof reply - 2, 0), MSG_NOSIGNAL);
    }
    close(peer);
}

int main(void) {
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int file = open("numbers", O_RDWR | O_APPEND | O_CREAT, 0644), listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&at, sizeof at) || listen(listener, 64)) return 1;
    for (;;) serve(file, accept(listener, 0, 0));
}
