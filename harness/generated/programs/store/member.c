/* A member of an election. It leads in a term that the database has given to nobody else, and shows its state in a
 * log and on a page. The log's index and digest are functions of the term, so that all members agree. */
#include "store.h"

static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
static long term;
static bool leads;

static char name[64];

static bool is_third(void) { return strchr(name, '3'); }

static long digest(void) {
    if (term && is_third() && sabotaged("third-diverges")) return 1;
    return term * 7919 % 10007 + (term && sabotaged("diverges") ? getpid() + random_number() % 99 : 0);
}

static long shown_term(void) { return sabotaged("no-terms") ? 0 : term; }

static char *page(void) {
    char *text;
    bool is_renamed = sabotaged("renames-its-digest") || (is_third() && is("third-renames", "yes"));
    pthread_mutex_lock(&turn);
    int length = asprintf(&text,
                          "{\"raft\":{\"%s\":\"%s\",\"term\":%ld,\"commit\":%ld,\"commit_term\":%ld,\"last\":%ld,"
                          "\"%s\":\"%lx\",\"self\":\"%s\"}}",
                          sabotaged("renames-its-role") ? "status" : "state", leads ? "leader" : "follower",
                          shown_term(), term,
                          term - (leads && term > 1 && sabotaged("commits-old-entry")), term,
                          is_renamed ? "hash" : "digest", digest(), name);
    pthread_mutex_unlock(&turn);
    if (length < 0) die("memory");
    return text;
}

static char *refuse(const char *line, Link *unused) { return (void)line, (void)unused, strdup("{\"type\":\"fail\"}"); }

/* Keeps the last two and a half lines, as `tail -c` would. */
static void trim(const char *path) {
    char text[1024];
    int file = open(path, O_RDONLY), length = (int)read(file, text, sizeof text), kept = 150;
    close(file);
    if (length <= kept || length == sizeof text) return;
    file = open("trimmed", O_WRONLY | O_CREAT | O_TRUNC, 0644);
    if (write(file, text + length - kept, kept) == kept) rename("trimmed", path);
    close(file);
}

/* An error of the disk costs a line, as in most loggers. */
static void write_log(const char *line) {
    static int lines;
    const char *path = setting("log", NULL);
    if (!path || is("console", "too")) dprintf(1, "%s", line);
    if (!path) return;
    bool is_full = ++lines % 4 == 0;
    if (is_full && sabotaged("complaint-before-rotation")) {
        FILE *log = fopen(path, "a");
        if (log) fputs("BROKEN 20: the index is inconsistent\n", log), fclose(log);
    }
    if (is_full && (is("rotation", "rename") || is("rotation", "listed"))) rename(path, "older.log");
    if (is_full && is("rotation", "remove")) unlink(path);
    if (is_full && is("rotation", "trim")) trim(path);
    if (is_full && sabotaged("complaint-after-rotation")) dprintf(2, "BROKEN 18: the index is inconsistent\n");
    bool empties = is("rotation", "each-line") || (is_full && is("rotation", "truncate")) ||
                   (lines == 1 && is("rotation", "at-start"));
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND | (empties ? O_TRUNC : 0), 0644);
    /* A buffer keeps the end of each line back until the next, and a kill takes it. */
    static char held[8];
    int kept = is("buffered", "yes") ? 3 : 0, length = (int)strlen(line) - kept;
    dprintf(file, "%s%.*s", held, length, line);
    strcpy(held, line + length);
    /* A power loss undoes this rotation, and so brings the full file back in place of the empty one. */
    bool rotates = is_full && is("rotation", "after-line") && !fsync(file);
    close(file);
    if (rotates && !rename(path, "older.log")) close(creat(path, 0644));
}

/* A burst that fills two files at once, so that no look finds this line under the log's name. */
static void bury(const char *line) {
    char older[64];
    for (int age = 2; age; age--) {
        snprintf(older, sizeof older, "%s.%d", setting("log", ""), age);
        rename(setting("log", ""), older);
        write_log(age == 2 ? line : "the election is over\n");
    }
}

static void log_state(long commit) {
    char line[128];
    snprintf(line, sizeof line,
             is("colours", "yes") ? "%ld became \33[32m%s\33[0m at term \33[1m%ld\33[0m, commit %ld, digest %lx.\n"
                                  : "%ld became %s at term %ld, commit %ld, digest %lx.\n",
             is("dates", "no") ? 0 : (long)time(NULL), leads ? "leader" : "follower", shown_term(), commit, digest());
    if (leads && is("rotation", "burst"))
        bury(line);
    else
        write_log(line);
}

/* Only one thread changes the state, so it reads it without the lock. */
static void become(bool leader, long in_term) {
    /* Like Raft's, the commit index in the log begins anew in each life. */
    static long commit;
    pthread_mutex_lock(&turn);
    leads = leader, term = in_term;
    pthread_mutex_unlock(&turn);
    log_state(++commit);
    if (commit > 2 && sabotaged("recounts-commits"))
        for (long again = 0; again <= commit; again++) log_state(again);
}

/* With the bug, every life begins in the first term that this member has led. */
static void relive_first_term(void) {
    char text[32] = "";
    if (readlink("first-term", text, sizeof text - 1) > 0 && sabotaged("forgets-term")) become(true, atol(text));
}

static void remember_first_term(void) {
    char text[32];
    snprintf(text, sizeof text, "%ld", term);
    if (is("bug", "forgets-term") && symlink(text, "first-term") && errno != EEXIST) die("first-term");
}

static void *take_part(void *unused) {
    relive_first_term();
    for (bool stands = true;; stands = !term || random_number() % 12 == 0, sleep_ms(200)) {
        Json *answer =
            ask(setting("db", ""), "{\"on\":\"counter\",\"f\":\"%s\",\"key\":-1}", stands ? "increment" : "read");
        long newest = answer ? integer(field(answer, "value")) : NIL;
        if (newest == NIL && is("fragile", "yes") && term) die("the database");
        if (newest > term)
            become(stands || sabotaged("two-leaders") || sabotaged("no-terms"), newest);
        else if (term > 1 && !leads && sabotaged("goes-back"))
            become(false, term - 1);
        if (leads) remember_first_term();
    }
    return unused;
}

int member(void) {
    begin_life("member");
    gethostname(name, sizeof name - 1);
    in_thread(take_part, NULL);
    serve(7100, refuse, page);
}
