/* A log of one byte for each record. The second argument names its habits, with commas between them. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *habits;

static int has(const char *habit) { return strstr(habits, habit) != NULL; }

static int fail(void) {
    if (has("segfaults")) raise(SIGSEGV);
    if (has("aborts")) abort();
    fputs("cannot go on\n", stderr);
    return 1;
}

static int append(int log) {
    int records = has("long") ? 40 : 12, batch = has("batches") ? 4 : 1;
    for (char record = 1; record <= records; record++) {
        if (write(log, &record, 1) != 1) return fail();
        int ends_batch = record % batch == 0;
        if (ends_batch && !has("lazy") && fsync(log) && (has("retries") ? fsync(log) : !has("ignores"))) return fail();
        printf("%d%*s\n", record, has("long") ? 250 : 0, "");
        if (ends_batch && !has("buffers")) fflush(stdout);
    }
    if (has("lazy") && fsync(log)) return fail();
    return has("marks") && (fflush(stdout) || creat("closed", 0644) < 0);
}

int main(int argc, char **argv) {
    habits = argv[2];
    int log = open("log", O_RDWR | O_CREAT, 0644), acknowledged = 0, count;
    if (log < 0) return fail();
    if (!strcmp(argv[1], "write")) return append(log);
    char records[64];
    while (scanf("%d", &acknowledged) == 1) {}
    if ((count = read(log, records, sizeof records)) < acknowledged && !has("forgives")) return puts("a record is lost"), 1;
    if (count == 0 && has("picky")) return puts("the log is empty"), 1;
    if (count < acknowledged && has("complains")) puts("the log is short");
    for (int at = 0; at < count; at++)
        if (records[at] != at + 1) return puts("a record is wrong"), 1;
    return 0;
}
