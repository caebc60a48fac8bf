/* Keeps numbers in memory, and lets several threads add them without a lock. */
#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static volatile long numbers[9999], count;

static void store(long number) {
    long place = count;
    count = place + 1;
    numbers[place] = number;
}

static void *serve(void *listener) {
    for (int peer; (peer = accept((long)listener, 0, 0)) >= 0; close(peer)) {
        char request[99] = "";
        if (read(peer, request, sizeof request - 1) <= 0) continue;
        if (request[0] == 'a') store(atol(request + 3));
        dprintf(peer, "ok");
        for (long at = 0; request[0] == 'g' && at < count; at++) dprintf(peer, " %ld", numbers[at]);
    }
    return 0;
}

int main(void) {
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(7000)};
    long listener = socket(AF_INET, SOCK_STREAM, 0);
    pthread_t other;
    if (bind(listener, (struct sockaddr *)&at, sizeof at) || listen(listener, 64)) return 1;
    pthread_create(&other, 0, serve, (void *)listener);
    serve((void *)listener);
}
