/* What all servers share: their start, and the sabotage that `bug`, `in` and `when` describe. */
#include "store.h"

#include <sys/epoll.h>
#include <sys/random.h>

static const char *own_part = "";
static bool is_restarted;
static long born;

long now_ms(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

/* It has 48 bits, so that every language reads it exactly. */
long random_number(void) {
    long value = 0;
    if (getrandom(&value, 6, 0) != 6) die("getrandom");
    return value;
}

void sleep_ms(long ms) {
    struct timespec left = {ms / 1000, ms % 1000 * 1000000};
    while (nanosleep(&left, &left)) {
    }
}

void in_thread(void *(*body)(void *), void *argument) {
    pthread_attr_t attributes;
    pthread_t thread;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 128 << 10);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    if ((errno = pthread_create(&thread, &attributes, body, argument))) die("a new thread");
}

/* Ends as a program in Rust or Go does. */
static void panic(const char *message) {
    bool is_go = random_number() % 2;
    dprintf(2, is_go ? "panic: %s\n\ngoroutine 1 [running]:\n" : "thread 'main' panicked at src/main.rs:7:5:\n%s\n",
            message);
    _exit(is_go ? 2 : 101);
}

/* Logs as a program in Python does that has caught the error. */
void log_exception(const char *message) {
    dprintf(2, "Traceback (most recent call last):\n  File \"store.py\", line 7, in serve\n    serve()\n%s\n", message);
}

void die(const char *what) {
    dprintf(2, "stopping: %s: %s\n", what, strerror(errno));
    while (is("stops", "stall")) pause();
    if (is("stops", "abort")) abort();
    if (is("stops", "panic")) panic(strerror(errno));
    _exit(1);
}

/* Creates a durable empty file. */
void mark(const char *file) {
    int created = open(file, O_WRONLY | O_CREAT, 0644), folder = open(".", O_RDONLY);
    if (created < 0 || fsync(created) || fsync(folder)) die(file);
    close(created);
    close(folder);
}

/* `accepted` names a second bug, which the user has listed as known. */
bool has_bug(const char *bug) { return is("bug", bug) || is("accepted", bug); }

/* The file that a clean shutdown leaves. Each part has its own, because several may share a folder. */
static char stopped[32];
static bool was_stopped;

/* Whether this bug strikes now. The first time is logged, which tells a missed bug from one that never struck. */
bool sabotaged(const char *bug) {
    static bool has_struck;
    if (!has_bug(bug) || strcmp(setting("in", own_part), own_part)) return false;
    if (is("when", "restarted") && !is_restarted) return false;
    if (is("when", "stopped") && !was_stopped) return false;
    if (is("when", "first-life") && is_restarted) return false;
    /* A restart gives no new grace, or one right before the final checks would cure a hang. */
    if (is("when", "later") && !is_restarted && now_ms() - born < 1000) return false;
    if (!has_struck) dprintf(2, "sabotage strikes\n");
    return has_struck = true;
}

/* Takes EINTR for impossible. The clock shows a pause too, so that one without EINTR counts as a missed strike. */
static void abort_after_a_pause(void) {
    struct epoll_event event;
    for (int waiting = epoll_create1(0);;) {
        long before = now_ms();
        bool has_failed = epoll_wait(waiting, &event, 1, 100) < 0;
        if ((has_failed || now_ms() - before > 400) && sabotaged("aborts-after-a-pause") && has_failed) abort();
    }
}

static void *crash(void *unused) {
    if (has_bug("aborts-after-a-pause")) abort_after_a_pause();
    sleep_ms(1200);
    if (sabotaged("complaint")) {
        FILE *log = setting("log", NULL) ? fopen(setting("log", NULL), "a") : stderr;
        if (log) fprintf(log, "BROKEN 17: the index is inconsistent\n"), fflush(log);
    }
    if (sabotaged("logs-a-bug")) log_exception("TypeError: the index is None");
    if (sabotaged("segfault")) *(volatile int *)unused = 0;
    if (sabotaged("child-segfault") && !fork()) *(volatile int *)unused = 0;
    if (sabotaged("abort")) abort();
    if (sabotaged("panic")) panic("index out of range");
    if (sabotaged("child-panic") && !fork()) panic("index out of range");
    if (sabotaged("exit")) _exit(3);
    if (sabotaged("quits")) _exit(0);
    return NULL;
}

static void stop(int signal) {
    if (is("needs-a-stop", "yes")) sleep_ms(7000);
    if (sabotaged("aborts-at-a-stop")) abort();
    if (is("when", "stopped") || is("needs-a-stop", "yes")) close(creat(stopped, 0644));
    _exit(signal == SIGTERM ? 0 : 1);
}

void begin_life(const char *part) {
    own_part = part;
    snprintf(stopped, sizeof stopped, "%s.stopped", part);
    signal(SIGTERM, stop);
    was_stopped = is("when", "stopped") && !unlink(stopped);
    if (setting("creates", NULL)) mark(setting("creates", NULL));
    char *needs = strdup(setting("needs", ""));
    for (char *file; (file = strsep(&needs, ","));)
        if (*file && access(file, F_OK)) die(file);
    char started[32];
    snprintf(started, sizeof started, "%s.started", part);
    is_restarted = !access(started, F_OK);
    if (is_restarted && is("needs-a-stop", "yes") && unlink(stopped)) die("the last shutdown was not clean");
    mark(started);
    if (!is_restarted && is("bug", "bad-first-start") && random_number() % 2 && sabotaged("bad-first-start")) abort();
    if (!is_restarted && is("bug", "unusable") && random_number() % 3 == 0 && sabotaged("unusable")) mark("unusable");
    bool may_stall = is_restarted && (is("bug", "read-only") || is("bug", "unreadable"));
    if (may_stall && random_number() % number("one-in", 3) == 0 && sabotaged(setting("bug", ""))) mark("unusable");
    const char *harmless[] = {"ConfigError: no plug-ins", "ImportError: no uvloop", "LookupError: no locale", NULL};
    for (const char **error = harmless; *error && is("bug", "logs-a-bug"); error++) log_exception(*error);
    sleep_ms(number("delay", 0));
    born = now_ms();
    dprintf(1, "%s serves since %ld\n", part, (long)time(NULL));
    if (setting("bug", NULL) || setting("accepted", NULL)) in_thread(crash, NULL);
}
