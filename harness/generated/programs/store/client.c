/* The client protocol: built-in operations are passed on as they are. With `own=yes` it books tickets and audits them.
 */
#include "store.h"

#include <poll.h>

enum { MOST_PROCESSES = 1000 };

typedef struct {
    long process, id, session;
    enum { IDLE, OPENING, INVOKING, AUDITING, LISTING } waits;
    Link link;
} Process;

static Process processes[MOST_PROCESSES];
static int count;

static void reply(Process *process, const char *fields) {
    printf("{\"process\":%ld,\"id\":%ld,%s\n", process->process, process->id, fields);
    process->waits = IDLE;
}

static void give_up(Process *process, bool was_sent) {
    hang_up(&process->link);
    reply(process, was_sent ? "\"type\":\"info\",\"error\":\"no answer\"}"
                            : "\"type\":\"fail\",\"error\":\"no connection\",\"closed\":true}");
}

static void judge(Process *process, const char *line) {
    Json *answer = parse(line);
    long ticket;
    const char *wrong = audit(get(SET, 0), field(answer, "value"), &ticket);
    if (!equals(field(answer, "type"), "ok")) {
        reply(process, "\"type\":\"info\"}");
    } else if (process->waits == LISTING) {
        reply(process, wrong ? "\"type\":\"ok\",\"value\":false}" : "\"type\":\"ok\",\"value\":true}");
    } else {
        if (is("careless", "checks-nothing")) wrong = NULL;
        printf(
            "{\"type\":\"assert\",\"kind\":\"always\",\"name\":\"each ticket is stored once\",\"holds\":%s,"
            "\"details\":\"ticket %ld %s\"}\n",
            wrong ? "false" : "true", wrong ? ticket : 0, wrong ? wrong : "");
        reply(process, "\"type\":\"ok\"}");
    }
    release(answer);
}

static void on_socket(Process *process) {
    if (process->waits == OPENING) {
        int error = 0;
        getsockopt(process->link.socket, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
        fcntl(process->link.socket, F_SETFL, 0);
        return error ? give_up(process, false) : reply(process, "\"type\":\"ok\"}");
    }
    if (!fill(&process->link)) return give_up(process, true);
    const char *line = buffered_line(&process->link);
    if (line) process->waits == INVOKING ? reply(process, line + 1) : judge(process, line);
}

static void send_request(Process *process, const Json *request) {
    static long requests;
    Link *link = &process->link;
    if (link->socket < 0) return give_up(process, false);
    long once = process->session + ++requests, ticket = integer(field(request, "value"));
    bool is_sent;
    process->waits = INVOKING;
    if (equals(field(request, "type"), "evaluate")) {
        process->waits = equals(field(request, "name"), "audit") ? AUDITING : LISTING;
        is_sent = send_text(link, "{\"on\":\"set\",\"f\":\"read\",\"key\":0}\n");
    } else if (equals(field(request, "on"), "own")) {
        is_sent =
            send_text(link, "{\"once\":%ld,\"on\":\"set\",\"f\":\"add\",\"key\":0,\"value\":%ld}\n", once, ticket);
    } else {
        is_sent = send_text(link, "{\"once\":%ld,\"session\":%ld,%s\n", once, process->session, request->text + 1);
    }
    if (!is_sent) give_up(process, true);
}

static void on_request(const Json *request) {
    const Json *type = field(request, "type");
    Process none = {.process = integer(field(request, "process")), .link.socket = -1}, *process = &none;
    for (int i = 0; i < count; i++)
        if (processes[i].process == none.process) process = &processes[i];
    process->id = integer(field(request, "id"));
    if (equals(type, "hello")) {
        printf("{\"type\":\"hello\",\"protocol\":1%s%s%s}\n",
               is("own", "yes") ? ",\"own\":{\"operations\":[\"book\"],\"final\":[\"audit\"]" : "",
               is("eventually", "yes") ? ",\"eventually\":[\"all tickets are listed\"]" : "",
               is("own", "yes") ? "}" : "");
    } else if (equals(type, "open")) {
        const Json *host = field(request, "host");
        char endpoint[128];
        snprintf(endpoint, sizeof endpoint, "%.*s:%ld", host->length - 2, host->text + 1,
                 integer(field(request, "port")));
        if (process == &none && count < MOST_PROCESSES) *(process = &processes[count++]) = none;
        hang_up(&process->link);
        process->session = random_number();
        process->waits = OPENING;
        if (!dial(&process->link, endpoint, false)) give_up(process, false);
    } else if (equals(type, "close") && process != &none) {
        hang_up(&process->link);
        *process = processes[--count];
    } else if (equals(type, "generate")) {
        char operation[128];
        snprintf(operation, sizeof operation, "\"type\":\"ok\",\"value\":{\"f\":\"book\",\"value\":%ld}}",
                 integer(field(request, "index")) * 1000 + integer(field(request, "worker")));
        reply(process, operation);
    } else if (equals(type, "history") || equals(type, "setup")) {
        EACH(op, field(request, "operations"))
            if (equals(field(op, "outcome"), "ok")) push(SET, 0, integer(field(op, "value")));
        reply(process, "\"type\":\"ok\"}");
    } else if (equals(type, "invoke") || equals(type, "evaluate")) {
        send_request(process, request);
    }
}

int client(void) {
    static struct pollfd polled[MOST_PROCESSES + 1];
    for (Link input = {.socket = 0};; fflush(stdout)) {
        for (int i = 0; i < count; i++)
            polled[i] = (struct pollfd){processes[i].waits == IDLE ? -1 : processes[i].link.socket,
                                        processes[i].waits == OPENING ? POLLOUT : POLLIN, 0};
        polled[count] = (struct pollfd){input.socket, POLLIN, 0};
        if (poll(polled, count + 1, -1) < 0) continue;
        for (int i = 0; i < count; i++)
            if (polled[i].revents) on_socket(&processes[i]);
        if (!polled[count].revents) continue;
        if (!fill(&input)) return 0;
        for (char *line; (line = buffered_line(&input));) {
            Json *request = parse(line);
            on_request(request);
            release(request);
        }
    }
}
