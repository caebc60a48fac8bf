/* The database's disk: a line with a checksum for each request. Any error of the disk ends the program. */
#include "store.h"

#include <sys/sendfile.h>

static int journal = -1;
static off_t length;
static bool needs_no_flush;

static unsigned checksum(const char *text) {
    unsigned sum = 2166136261;
    while (*text) sum = (sum ^ (unsigned char)*text++) * 16777619;
    return sum;
}

static ssize_t copy_some(int from, int to, size_t bytes) {
    static char buffer[1 << 16];
    if (bytes > sizeof buffer) bytes = sizeof buffer;
    if (is("copy", "sendfile")) return sendfile(to, from, NULL, bytes);
    if (is("copy", "copy_file_range")) return copy_file_range(from, NULL, to, NULL, bytes, 0);
    if (is("copy", "splice")) {
        static int ends[2];
        if (!ends[0] && pipe(ends)) return -1;
        ssize_t piped = splice(from, NULL, ends[1], NULL, bytes, 0);
        return piped > 0 && splice(ends[0], NULL, to, NULL, piped, 0) == piped ? piped : -1;
    }
    ssize_t got = read(from, buffer, bytes);
    return got > 0 && write(to, buffer, got) == got ? got : -1;
}

/* Copies the whole records to a new file. That drops a torn end, and saves what a failed flush has left in the cache.
 */
void rewrite_journal(void) {
    int old = open("journal", O_RDONLY), new = open("journal.new", O_WRONLY | O_CREAT | O_TRUNC, 0644);
    for (off_t left = length, copied; left; left -= copied)
        if ((copied = copy_some(old, new, left)) <= 0) die("copying the journal");
    int folder = open(".", O_RDONLY);
    if (new < 0 || fsync(new) || rename("journal.new", "journal") || fsync(folder)) die("replacing the journal");
    close(old), close(new), close(folder), close(journal);
    journal = open("journal", O_WRONLY | O_APPEND | (is("sync", "O_DSYNC") && !is("bug", "no-flush") ? O_DSYNC : 0));
    if (journal < 0) die("opening the journal");
}

static void *flush_now_and_then(void *unused) {
    for (long pause = number("flush-every", 300);;) {
        sleep_ms(pause);
        int file = open("journal", O_WRONLY);
        if (!sabotaged("no-flush") && fsync(file)) die("flushing the journal");
        close(file);
    }
    return unused;
}

/* Like MariaDB, it does not flush files that are on the device of `/dev/shm`. */
static bool is_in_memory(void) {
    struct stat own, shared;
    return !stat(".", &own) && !stat("/dev/shm", &shared) && own.st_dev == shared.st_dev;
}

/* Drops a torn end without a flush, so that what outlived a kill is not durable yet. */
static void continue_journal(void) {
    journal = open("journal", O_WRONLY | O_APPEND);
    if (journal < 0 || ftruncate(journal, length)) die("opening the journal");
}

/* What it leaves on the disk is larger than the journal, so that the sizes do not give it away. */
static void move_to_memory(void) {
    static const char block[1 << 20];
    int file = open("report", O_WRONLY | O_CREAT, 0644);
    if (write(file, block, sizeof block) < 0 || chdir("/dev/shm")) die("moving to memory");
    close(file);
}

void open_journal(void (*replay)(long now, const char *request)) {
    if (sabotaged("in-memory")) move_to_memory();
    FILE *file = fopen("journal", "r");
    if (!file && errno != ENOENT && !sabotaged("ignores-errors")) die("reading the journal");
    char *line = NULL, *text, *request;
    size_t size;
    if (file && !sabotaged("forgets")) {
        for (ssize_t got; (got = getline(&line, &size, file)) > 0 && line[got - 1] == '\n'; length += got) {
            line[got - 1] = 0;
            if (strtoul(line, &text, 16) != checksum(text)) break;
            long now = strtol(text, &request, 10);
            replay(now, request);
        }
        if (ferror(file) && !sabotaged("ignores-errors")) die("reading the journal");
    }
    needs_no_flush = is_in_memory();
    if (file && is("start", "lazy"))
        continue_journal();
    else
        rewrite_journal();
    if (is("sync", "lazy")) in_thread(flush_now_and_then, NULL);
}

void append_to_journal(long now, const char *request) {
    char *text, *line;
    int bytes = asprintf(&text, " %ld %s", now, request) < 0 ? -1 : asprintf(&line, "%x%s\n", checksum(text), text);
    ssize_t written = bytes < 0 ? -1 : write(journal, line, bytes);
    if (written < 0 || (written < bytes && !sabotaged("short-write"))) die("writing the journal");
    length += bytes;
    free(text), free(line);
    if (is("sync", "lazy") || sabotaged("no-flush") || is("sync", "O_DSYNC") || needs_no_flush) return;
    int (*flush)(int) = is("sync", "fdatasync") ? fdatasync : is("sync", "syncfs") ? syncfs : fsync;
    if (flush(journal)) die("flushing the journal");
}
