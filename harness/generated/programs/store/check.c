/* Test commands. They keep the acknowledged tickets in a file, and `report` says how they tell their result. */
#include "store.h"

#define ACKNOWLEDGED "/tmp/acknowledged"
#define ORDER "/tmp/order"
enum Result { PASSED, OUTAGE, WRONG_ANSWER = 3 };

static int report(enum Result result, const char *message) {
    if (is("report", "words") && result) message = result == OUTAGE ? "the shop is closed" : "the books are off";
    if (is("report", "code")) return result;
    if (is("report", "tap")) {
        printf("TAP version 13\n%s 1 - tickets are kept\n", result ? "not ok" : "ok");
        if (result) printf("  ---\n  error: '%s'\n  ...\n", message);
        puts("1..1");
    } else if (is("report", "junit")) {
        FILE *out = setting("into", NULL) ? fopen(setting("into", NULL), "w") : stdout;
        fputs("<?xml version=\"1.0\"?>\n<testsuite name=\"shop\" tests=\"1\"><testcase name=\"tickets are kept\">",
              out);
        if (result) fprintf(out, "<failure message=\"%s\"/>", message);
        fputs("</testcase></testsuite>\n", out);
    } else if (result) {
        puts(message);
    }
    return result != PASSED && !(result == WRONG_ANSWER && is("careless", "exits-with-0"));
}

static int outage(const Json *answer) {
    char message[128];
    snprintf(message, sizeof message, "error: %s", answer ? "HTTP 503 Service Unavailable" : strerror(errno));
    return report(OUTAGE, message);
}

static bool is_ok(const Json *answer) { return answer && equals(field(answer, "type"), "ok"); }

int final_check(void) {
    FILE *file = fopen(ACKNOWLEDGED, "r");
    long ticket;
    while (file && fscanf(file, "%ld", &ticket) == 1) push(SET, 0, ticket);
    Json *answer = ask(setting("server", ""), "{\"on\":\"set\",\"f\":\"read\",\"key\":0}");
    if (!is_ok(answer)) return outage(answer);
    const char *wrong = audit(get(SET, 0), field(answer, "value"), &ticket);
    if (!wrong || is("careless", "checks-nothing")) return report(PASSED, "");
    char message[128];
    snprintf(message, sizeof message, "AssertionError: ticket %ld %s", ticket, wrong);
    return report(WRONG_ANSWER, message);
}

int check(void) {
    if (is("mixed", "yes") && random_number() % 2) return final_check();
    long ticket = random_number();
    Json *answer = ask(setting("server", ""), "{\"once\":%ld,\"on\":\"set\",\"f\":\"add\",\"key\":0,\"value\":%ld}",
                       ticket, ticket);
    if (!is_ok(answer)) return outage(answer);
    dprintf(open(ACKNOWLEDGED, O_WRONLY | O_CREAT | O_APPEND, 0644), "%ld\n", ticket);
    if (setting("consumer", NULL)) close(open(ORDER, O_WRONLY | O_CREAT, 0644));
    return final_check();
}

/* A driver that has work only after `check` has booked a ticket. One that watches needs a booking while it runs. */
int consume(void) {
    if (is("consumer", "watches")) unlink(ORDER);
    for (int tries = is("consumer", "polls") ? 1 : 20; unlink(ORDER); sleep_ms(100))
        if (!--tries) return puts("no order to ship"), OUTAGE;
    return final_check();
}
