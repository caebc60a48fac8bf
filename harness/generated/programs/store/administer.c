/* Commands for probes, set-up steps and administration. They use registers with negative keys. */
#include "store.h"

enum { SEEDED = -2, FIRST_MEMBER = -100 };

static const Json *request(const char *f, long key, long value) {
    Json *answer =
        ask(setting("server", ""), "{\"on\":\"register\",\"f\":\"%s\",\"key\":%ld,\"value\":%ld}", f, key, value);
    if (!answer || !equals(field(answer, "type"), "ok")) die("asking the server");
    return field(answer, "value");
}

/* Only the migrations of upgrades are slow. */
static void migrate_alone(void) {
    if (mkdir("migrating", 0755)) puts("BROKEN 23: another migration runs");
    sleep_ms(7000);
    rmdir("migrating");
}

/* Compose starts this as soon as the database's program runs. */
int seed(void) {
    if (sabotaged("seed-complains")) puts("BROKEN 19: a row has no total");
    if (access("tried", F_OK) && sabotaged("first-seed-segfaults")) mark("tried"), raise(SIGSEGV);
    if (is("exclusive", "yes") && !is("copy", "write")) migrate_alone();
    if (is("copy", "sendfile") && sabotaged("last-seed-segfaults")) raise(SIGSEGV);
    if (sabotaged("seed-child-segfaults") && !fork()) raise(SIGSEGV);
    for (int tries = 0; tries < 300 && !ask(setting("server", ""), "{}"); tries++) sleep_ms(100);
    return request("write", SEEDED, 1), 0;
}

int compact(void) {
    if (!access("compacted", F_OK) && sabotaged("compaction-segfaults")) raise(SIGSEGV);
    if (has_bug("compaction-segfaults")) mark("compacted");
    return request("compact", 0, 0), 0;
}

int probe(void) {
    if (access("probed", F_OK) && sabotaged("first-probe-segfaults")) mark("probed"), raise(SIGSEGV);
    if (setting("waits", NULL)) sleep_ms(number("waits", 0));
    bool is_seeded = integer(request("read", SEEDED, 0)) == 1;
    puts("it serves");
    return is("seeded", "yes") && (!is_seeded || is("bug", "never-heals"));
}

/* Prints the page of the server. */
int status(void) {
    Link link;
    if (!dial(&link, setting("server", ""), true) || !send_text(&link, "GET / HTTP/1.0\r\n\r\n"))
        die("asking the server");
    char *line;
    while ((line = read_line(&link)) && strlen(line) > 1) {
    }
    if (!line || !(line = read_line(&link))) die("reading the page");
    return puts(line) < 0;
}

/* Lists the nodes that are not removed, after `add` or `remove` of a node's id. */
int members(void) {
    if (setting("add", NULL)) request("write", FIRST_MEMBER - number("add", 0), 0);
    if (setting("remove", NULL)) request("write", FIRST_MEMBER - number("remove", 0), 1);
    for (long id = 1; id <= number("count", 0); id++)
        if (integer(request("read", FIRST_MEMBER - id, 0)) != 1) printf("%s%ld\n", setting("prefix", ""), id);
    return 0;
}
