/* An application without state: it passes each request on to the database, and tries again if no answer comes. */
#include "store.h"

static bool is_write(const char *line) {
    Json *request = parse(line);
    bool changes = changes_state(request);
    release(request);
    return changes;
}

static char *forward(const char *line, Link *database) {
    if (has_bug("no-writes") && is_write(line) && sabotaged("no-writes"))
        return strdup("{\"type\":\"fail\",\"error\":\"read-only\"}");
    bool was_sent = false;
    // Reading the wall clock lets a clock fault be seen.
    for (int attempt = 0; attempt < 2 && time(NULL); attempt++) {
        if (database->socket < 0 && !dial(database, setting("db", ""), true)) continue;
        was_sent = true;
        const char *answer = send_text(database, "%s\n", line) ? read_line(database) : NULL;
        if (answer) return strdup(answer);
        hang_up(database);
    }
    return strdup(was_sent ? "{\"type\":\"info\"}" : "{\"type\":\"fail\",\"error\":\"no database\",\"closed\":true}");
}

/* Overwrites and reads a file that nothing depends on, which gives the faults of the disk something to harm. */
static void *keep_cache(void *unused) {
    for (char block[4096];; sleep_ms(200)) {
        int file = open("cache", O_RDWR | O_CREAT, 0644);
        ssize_t got = read(file, block, sizeof block);
        memset(block, random_number(), sizeof block);
        if (got < 0 || pwrite(file, block, sizeof block, 0) < 0 || fsync(file)) dprintf(1, "no cache for now\n");
        close(file);
    }
    return unused;
}

/* Many applications count as healthy only while their database answers. */
static char *health_of_database(void) {
    Link link;
    bool answers = dial(&link, setting("db", ""), true) &&
                   send_text(&link, "{\"on\":\"counter\",\"f\":\"read\",\"key\":-1}\n") && read_line(&link);
    hang_up(&link);
    return strdup(answers ? "healthy" : "no database");
}

int front(void) {
    begin_life("app");
    if (is("cache", "yes")) in_thread(keep_cache, NULL);
    serve(7000, forward, is("health", "deep") ? health_of_database : NULL);
}
