// A server of counters with one thread for each connection. Usage: server ADDRESS VARIANT
//
// A request is `KEY AMOUNT\n`, and the reply is the counter's new value; a read adds 0. Variants that begin with `sound`
// are correct, and each of the others has one planted bug.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PORT = 7000, KEYS = 1024 };

// A counter is the sum of its parts. Only the variants `crash-between-…` use the second.
struct counter {
    long parts[2];
};

static const char *variant;
static int folder, file, scratch;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_spinlock_t spin;
// Guarded by `lock`.
static struct counter saved[KEYS], *mapped;
// The latest values, which may not be saved yet.
static volatile long latest[KEYS];

static int is(const char *prefix) { return strncmp(variant, prefix, strlen(prefix)) == 0; }

static long must(long result, const char *what) {
    if (result < 0) err(1, "%s", what);
    return result;
}

static void write_at(int to, const void *bytes, long len, long offset) {
    if (pwrite(to, bytes, len, offset) != len) err(1, "pwrite");
}

static void write_part(int key, int part) {
    long *value = &saved[key].parts[part];
    write_at(file, value, sizeof *value, (char *)value - (char *)saved);
}

static void write_all(const char *name, int flush) {
    int to = must(open(name, O_WRONLY | O_CREAT | O_TRUNC, 0644), "open");
    write_at(to, saved, sizeof saved, 0);
    if (flush) must(fsync(to), "fsync");
    close(to);
}

// Adds to a counter in memory.
static void add(int key, long amount) {
    if (is("sound-spin-lock")) {
        pthread_spin_lock(&spin);
        latest[key] += amount;
        pthread_spin_unlock(&spin);
    } else if (is("race-between-locks")) {
        pthread_mutex_lock(&lock);
        long seen = latest[key];
        pthread_mutex_unlock(&lock);
        pthread_mutex_lock(&lock);
        latest[key] = seen + amount;
        pthread_mutex_unlock(&lock);
    } else if (is("race-plain")) {
        // `+=` can become one instruction, which the simulation does not split.
        volatile long seen = latest[key];
        latest[key] = seen + amount;
    } else if (is("race")) {
        int computes = is("race-computing"), stats = is("race-stat");
        int writes = is("race-pwrite"), flushes = is("race-fsync");
        struct stat status;
        long seen = latest[key];
        for (volatile int i = 0; computes && i < 100000; i++) {}
        if (stats) must(stat(".", &status), "stat");
        if (writes) write_at(scratch, &seen, sizeof seen, 0);
        if (flushes) must(fsync(scratch), "fsync");
        latest[key] = seen + amount;
    } else {
        pthread_mutex_lock(&lock);
        latest[key] += amount;
        pthread_mutex_unlock(&lock);
    }
}

// Makes `saved[key]` durable.
static void save(int key) {
    if (is("sound-mmap") || is("mmap-unflushed")) {
        mapped[key] = saved[key];
        if (is("sound")) must(msync(mapped, sizeof saved, MS_SYNC), "msync");
    } else if (is("sound-rename") || is("rename") || is("crash-after-unlink")) {
        write_all("state.new", !is("rename-unflushed-file"));
        if (is("crash-after-unlink")) must(unlink("state"), "unlink");
        must(rename("state.new", "state"), "rename");
        if (!is("rename-unflushed-folder")) must(fsync(folder), "fsync");
    } else if (is("crash-after-truncate")) {
        write_all("state", 1);
    } else if (is("crash-between")) {
        saved[key].parts[0] -= 1000000;
        saved[key].parts[1] += 1000000;
        write_part(key, 0);
        if (is("crash-between-flushes")) must(fsync(file), "fsync");
        write_part(key, 1);
        must(fsync(file), "fsync");
    } else {
        write_part(key, 0);
        if (!is("write-unflushed")) must(fsync(file), "fsync");
    }
}

static long sum(int key) { return saved[key].parts[0] + saved[key].parts[1]; }

static void *serve(void *connection) {
    FILE *in = fdopen((long)connection, "r");
    char line[64];
    int key;
    long amount;
    while (fgets(line, sizeof line, in) && sscanf(line, "%d %ld", &key, &amount) == 2) {
        if (key < 0 || key >= KEYS) errx(1, "no such key: %d", key);
        if (amount != 0) add(key, amount);
        pthread_mutex_lock(&lock);
        if (amount != 0) {
            saved[key].parts[0] = latest[key] - saved[key].parts[1];
            save(key);
        }
        int len = sprintf(line, "%ld\n", sum(key));
        pthread_mutex_unlock(&lock);
        if (write(fileno(in), line, len) != len) break;
    }
    fclose(in);
    return NULL;
}

static void recover(void) {
    folder = must(open(".", O_RDONLY), "open");
    scratch = must(open("scratch", O_RDWR | O_CREAT, 0644), "open");
    file = must(open("state", O_RDWR | O_CREAT, 0644), "open");
    must(ftruncate(file, sizeof saved), "ftruncate");
    // A killed predecessor may have left data that is not durable yet.
    must(fsync(file), "fsync");
    must(fsync(folder), "fsync");
    if (pread(file, saved, sizeof saved, 0) < 0 && !is("read-error-ignored")) err(1, "pread");
    for (int key = 0; key < KEYS; key++) latest[key] = sum(key);
    if (is("sound-mmap") || is("mmap-unflushed")) {
        mapped = mmap(NULL, sizeof saved, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        if (mapped == MAP_FAILED) err(1, "mmap");
    }
}

int main(int argc, char **argv) {
    if (argc != 3) errx(2, "usage: server ADDRESS VARIANT");
    variant = argv[2];
    signal(SIGPIPE, SIG_IGN);
    pthread_spin_init(&spin, PTHREAD_PROCESS_PRIVATE);
    recover();
    int listener = must(socket(AF_INET, SOCK_STREAM, 0), "socket"), yes = 1;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr = {inet_addr(argv[1])}};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    must(bind(listener, (struct sockaddr *)&address, sizeof address), "bind");
    must(listen(listener, 128), "listen");
    for (;;) {
        long connection = accept(listener, NULL, NULL);
        pthread_t thread;
        while (connection < 0 && is("deaf-after-accept-error")) pause();
        if (connection < 0) continue;
        if (pthread_create(&thread, NULL, serve, (void *)connection) != 0) errx(1, "pthread_create");
        pthread_detach(thread);
    }
}
