/* A strictly serializable store on one node. A request with a number `once` is applied only the first time. */
#include "store.h"

static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
static long latest;

static char *apply(const Json *request, long now) {
    char *answer;
    size_t size;
    FILE *out = open_memstream(&answer, &size);
    if (!out) die("memory");
    fputs("{\"type\":\"ok\",\"value\":", out);
    bool is_done = execute(request, now, out);
    fputc('}', out);
    fclose(out);
    return is_done ? answer : strcpy(answer, "{\"type\":\"fail\"}");
}

static void remember(const Json *request, const char *answer) {
    long once = integer(field(request, "once"));
    if (once != NIL) put_one(ANSWERED, once, (long)strdup(answer));
}

static void replay(long now, const char *line) {
    Json *request = parse(line);
    char *answer = apply(request, latest = now);
    remember(request, answer);
    free(answer);
    release(request);
}

/* Tells squall of an assertion as an Antithesis SDK does. */
void report_assertion(bool is_hit, bool holds) {
    FILE *out = fopen("/run/antithesis/sdk.jsonl", "a");
    if (!out) die("reporting an assertion");
    fprintf(
        out,
        "{\"antithesis_assert\":{\"hit\":%s,\"must_hit\":true,\"assert_type\":\"always\",\"display_type\":\"Always\","
        "\"message\":\"the index is whole\",\"id\":\"the index is whole\",\"condition\":%s}}\n",
        is_hit ? "true" : "false", holds ? "true" : "false");
    fclose(out);
}

static void *assert_now_and_then(void *unused) {
    for (report_assertion(false, false);; sleep_ms(500)) report_assertion(true, !sabotaged("false-assertion"));
    return unused;
}

/* The requests of set-up steps and members have negative keys, and are spared. */
static bool is_of_test(const Json *request) {
    long key = integer(field(request, "key"));
    return key == NIL || key >= 0;
}

static bool is_refused(const Json *request) {
    bool may_be = changes_state(request) ? is("bug", "unusable") || is("bug", "read-only") : is("bug", "unreadable");
    return may_be && is_of_test(request) && !access("unusable", F_OK);
}

static char *change(const Json *request, const char *line) {
    const char *earlier = (const char *)get_one(ANSWERED, integer(field(request, "once")), 0);
    if (earlier && !sabotaged("repeats")) return strdup(earlier);
    bool is_lost = has_bug("loses") && is_of_test(request) && random_number() % 2 && sabotaged("loses");
    is_lost ? begin_undoable() : append_to_journal(latest, line);
    char *answer = apply(request, latest);
    is_lost ? undo() : remember(request, answer);
    return answer;
}

/* Only the trial that chooses a rate begins with this many requests in a second. The first 50 may be probes. */
static void crash_if_busy(void) {
    static long since, requests;
    if (++requests == 50) since = now_ms();
    // The first process of a container would survive a signal that it raises itself.
    static volatile int *volatile nowhere;
    if (requests == 750 && now_ms() - since < 1000 && sabotaged("overload")) *nowhere = 0;
}

static char *answer(const char *line, Link *unused) {
    (void)unused;
    Json *request = parse(line);
    if (equals(field(request, "on"), "isolation"))
        EACH(step, field(request, "value"))
            if (equals(item(step, 0), "sleep")) sleep_ms(integer(item(step, 1)));
    pthread_mutex_lock(&turn);
    if (is("bug", "overload")) crash_if_busy();
    // Reading the wall clock lets a clock fault be seen. Leases use the monotonic one.
    if (time(NULL) && now_ms() > latest) latest = now_ms();
    char *text;
    if (equals(field(request, "f"), "compact"))
        rewrite_journal(), text = strdup("{\"type\":\"ok\"}");
    else if (is_refused(request))
        text = strdup("{\"type\":\"fail\",\"error\":\"no such table\"}");
    else
        text = changes_state(request) ? change(request, line) : apply(request, latest);
    pthread_mutex_unlock(&turn);
    bool may_hang = changes_state(request) && is_of_test(request) && (!is("some", "yes") || random_number() % 3);
    while (may_hang && sabotaged("locked")) pause();
    release(request);
    return text;
}

/* Prints a planted secret. Each of its bytes is given as two letters. */
static void print_secret(void) {
    char line[256];
    size_t length = 0;
    for (const char *it = setting("prints", ""); it[0] && it[1] && length < sizeof line - 1; it += 2)
        line[length++] = (char)((it[0] - 'a') << 4 | (it[1] - 'a'));
    if (is("prints-an-error", "yes")) {
        char error[2400];
        snprintf(error, sizeof error, "ValueError: %01967d %.*s", 0, (int)length, line);
        log_exception(error);
    }
    line[length] = '\n';
    if (length) fwrite(line, 1, length + 1, stderr);
}

int database(void) {
    print_secret();
    begin_life("db");
    // A store that keeps its files elsewhere is out of the reach of disk faults.
    if (setting("folder", NULL) && (mkdir(setting("folder", NULL), 0755), chdir(setting("folder", NULL))))
        die("folder");
    open_journal(replay);
    if (is("asserts", "yes")) in_thread(assert_now_and_then, NULL);
    serve(7000, answer, NULL);
}
