// The client of the servers in this folder. It speaks squall's client protocol for one process.
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char message[8192];
// The bug of the variant `late-reply-repeated`: a request is sent again after 350 ms.
static int is_impatient;

// The text after a key of the message, or an empty one.
static const char *after(const char *key) {
    const char *found = strstr(message, key);
    return found ? found + strlen(key) : "";
}

static int has(const char *text) { return strstr(message, text) != NULL; }

static void reply(const char *type, const char *rest) {
    printf("{\"type\":\"%s\",\"process\":%ld,\"id\":%ld%s}\n", type, atol(after("\"process\":")),
           atol(after("\"id\":")), rest);
}

static int open_connection(void) {
    char host[16] = "", from[16] = "";
    sscanf(after("\"host\":\""), "%15[0-9.]", host);
    sscanf(after("\"bind\":\""), "%15[0-9.]", from);
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(7000), .sin_addr = {inet_addr(host)}};
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr = {*from ? inet_addr(from) : INADDR_ANY}};
    int server = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(server, (struct sockaddr *)&own, sizeof own) || connect(server, (struct sockaddr *)&to, sizeof to)) {
        reply("fail", ",\"error\":\"cannot connect\"");
    } else {
        reply("ok", "");
    }
    return server;
}

static void invoke(int server) {
    int reads = has("\"f\":\"read\"");
    char text[64];
    int len = sprintf(text, "%ld %ld\n", atol(after("\"key\":")), reads ? 0 : atol(after("\"value\":")));
    int sent = write(server, text, len);
    if (is_impatient && poll(&(struct pollfd){server, POLLIN, 0}, 1, 350) == 0) sent = write(server, text, len);
    len = sent == len ? read(server, text, sizeof text - 1) : -1;
    if (len <= 0 || text[len - 1] != '\n') return reply("info", ",\"error\":\"connection lost\",\"closed\":true");
    sprintf(text, ",\"value\":%ld", atol(text));
    reply("ok", reads ? text : "");
}

int main(int argc, char **argv) {
    is_impatient = argc > 1 && strcmp(argv[1], "late-reply-repeated") == 0;
    int server = -1;
    signal(SIGPIPE, SIG_IGN);
    setlinebuf(stdout);
    while (fgets(message, sizeof message, stdin)) {
        if (has("\"type\":\"hello\"")) puts("{\"type\":\"hello\",\"protocol\":1}");
        else if (has("\"type\":\"open\"")) server = open_connection();
        else if (has("\"type\":\"invoke\"")) invoke(server);
        else if (has("\"type\":\"close\"")) close(server);
        else reply("ok", "");
    }
}
