/* Lines over TCP. A server also answers any GET with a page. */
#include "store.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <arpa/inet.h>

typedef union {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
} Address;

/* Asks Docker's name server for a name of one label. The reply ends with an address if it has any. */
static bool ask_name_server(const char *name, struct in_addr *address) {
    enum { HEADER = 12, ANSWERS = 7, AFTER_LABEL = 5 };
    size_t length = strlen(name);
    unsigned char message[512] = {[2] = 1, [5] = 1, [HEADER] = length};
    memcpy(mempcpy(message + HEADER + 1, name, length), "\0\0\1\0\1", AFTER_LABEL);
    Address server = {.v4 = {.sin_family = AF_INET, .sin_port = htons(53), .sin_addr = {inet_addr("127.0.0.11")}}};
    struct pollfd link = {.fd = socket(AF_INET, SOCK_DGRAM, 0), .events = POLLIN};
    bool is_answered = !connect(link.fd, &server.any, sizeof server.v4) &&
                       write(link.fd, message, HEADER + 1 + length + AFTER_LABEL) > 0 && poll(&link, 1, 2000) > 0;
    ssize_t got = is_answered ? read(link.fd, message, sizeof message) : 0;
    close(link.fd);
    if (got <= HEADER || !message[ANSWERS]) return false;
    memcpy(address, message + got - sizeof *address, sizeof *address);
    return true;
}

/* A static program has no resolver. Runs that observe requests leave other nodes out of /etc/hosts, as Docker does. */
static bool look_up(const char *name, struct in_addr *address) {
    FILE *hosts = fopen("/etc/hosts", "r");
    char line[512];
    bool is_found = false;
    while (hosts && !is_found && fgets(line, sizeof line, hosts)) {
        char *rest, *first = strtok_r(line, " \t\n", &rest);
        for (char *word; !is_found && first && (word = strtok_r(NULL, " \t\n", &rest));)
            is_found = !strcmp(word, name) && inet_pton(AF_INET, first, address) == 1;
    }
    if (hosts) fclose(hosts);
    return is_found || ask_name_server(name, address);
}

/* Of several endpoints with commas between them, this takes the first. */
static bool resolve(const char *endpoint, Address *address) {
    char text[128];
    snprintf(text, sizeof text, "%.*s", (int)strcspn(endpoint, ","), endpoint);
    char *host = text + (*text == '['), *colon = strrchr(text, ':');
    if (!colon) return false;
    *colon = 0;
    host[strcspn(host, "]")] = 0;
    *address = (Address){.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(atoi(colon + 1))}};
    if (inet_pton(AF_INET6, host, &address->v6.sin6_addr) == 1) return true;
    address->v4.sin_family = AF_INET;
    return inet_pton(AF_INET, host, &address->v4.sin_addr) == 1 || look_up(host, &address->v4.sin_addr);
}

bool dial(Link *link, const char *endpoint, bool waits) {
    Address address;
    *link = (Link){.socket = -1};
    if (!resolve(endpoint, &address)) return errno = EHOSTUNREACH, false;
    link->socket = socket(address.any.sa_family, SOCK_STREAM | (waits ? 0 : SOCK_NONBLOCK), 0);
    struct timeval limit = {.tv_sec = number("patience", 2)};
    setsockopt(link->socket, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(link->socket, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    setsockopt(link->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (!connect(link->socket, &address.any, sizeof address) || (!waits && errno == EINPROGRESS)) return true;
    if (errno == EINPROGRESS || errno == EINTR) errno = ETIMEDOUT;
    hang_up(link);
    return false;
}

bool send_text(Link *link, const char *format, ...) {
    va_list values;
    va_start(values, format);
    char *text;
    ssize_t length = vasprintf(&text, format, values), sent = 0;
    va_end(values);
    if (length < 0) die("memory");
    for (ssize_t more; sent < length && (more = write(link->socket, text + sent, length - sent)) > 0;) sent += more;
    free(text);
    return sent == length;
}

/* Reads once. That invalidates the lines that were taken before. */
bool fill(Link *link) {
    memmove(link->buffer, link->buffer + link->taken, link->filled -= link->taken);
    link->taken = 0;
    if (link->filled == link->size && !(link->buffer = realloc(link->buffer, link->size = 2 * link->size + 4096)))
        die("memory");
    ssize_t got = read(link->socket, link->buffer + link->filled, link->size - link->filled);
    if (got > 0) return link->filled += got, true;
    errno = !got ? ECONNRESET : errno == EAGAIN || errno == EINTR ? ETIMEDOUT : errno;
    return false;
}

char *buffered_line(Link *link) {
    char *line = link->buffer + link->taken, *end = line ? memchr(line, '\n', link->filled - link->taken) : NULL;
    if (!end) return NULL;
    *end = 0;
    link->taken = end + 1 - link->buffer;
    return line;
}

char *read_line(Link *link) {
    char *line;
    while (!(line = buffered_line(link)) && fill(link)) {
    }
    return line;
}

void hang_up(Link *link) {
    int cause = errno;
    if (link->socket >= 0) close(link->socket);
    free(link->buffer);
    *link = (Link){.socket = -1};
    errno = cause;
}

/* Sends one request on a new connection. The answer is NULL with `errno`, or valid until the thread asks again. */
Json *ask(const char *endpoint, const char *format, ...) {
    static _Thread_local char *line;
    static _Thread_local Json *answer;
    va_list values;
    va_start(values, format);
    char request[256];
    vsnprintf(request, sizeof request, format, values);
    va_end(values);
    release(answer), free(line);
    Link link;
    const char *got = dial(&link, endpoint, true) && send_text(&link, "%s\n", request) ? read_line(&link) : NULL;
    line = got ? strdup(got) : NULL;
    hang_up(&link);
    return answer = line ? parse(line) : NULL;
}

static char *(*answer_line)(const char *, Link *), *(*make_page)(void);

static void *converse(void *socket) {
    Link link = {.socket = (long)socket}, upstream = {.socket = -1};
    setsockopt(link.socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    for (char *line; (line = read_line(&link));) {
        if (sabotaged("hangs")) continue;
        bool is_http = !strncmp(line, "GET ", 4);
        while (is_http && line && strlen(line) > 1) line = read_line(&link);
        char *text = !is_http ? answer_line(line, &upstream) : make_page ? make_page() : strdup("healthy");
        if (is_http)
            send_text(&link, "HTTP/1.0 200 OK\r\nContent-Length: %zu\r\n\r\n%s\n", strlen(text) + 1, text);
        else
            send_text(&link, "%s\n", text);
        free(text);
        if (is_http) break;
    }
    hang_up(&link), hang_up(&upstream);
    return NULL;
}

void serve(int port, char *(*answer)(const char *, Link *), char *(*page)(void)) {
    answer_line = answer, make_page = page;
    Address any = {.v6 = {.sin6_family = is("ipv6", "yes") ? AF_INET6 : AF_INET, .sin6_port = htons(port)}};
    int door = socket(any.any.sa_family, SOCK_STREAM, 0);
    setsockopt(door, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(door, &any.any, sizeof any) || listen(door, 1024)) die("listening");
    for (long link;;)
        if ((link = accept(door, NULL, NULL)) >= 0) in_thread(converse, (void *)link);
}
