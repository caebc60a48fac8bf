/* A counter, stored as a file of equal bytes. The second argument names a way to get that wrong. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *way;
static char bytes[1024];

static int is(const char *name) { return !strcmp(way, name); }

static int replace(int size) {
    int file = open("new", O_WRONLY | O_CREAT | O_TRUNC, 0644), folder = open(".", O_RDONLY);
    int written = write(file, bytes, size), is_content = is("ignores-errors") || (is("ignores-short-writes") && written > 0);
    if (file < 0 || (written != size && !is_content) || fchmod(file, 0755)) return 1;
    while (is("hangs") && fsync(file)) pause();
    if (fsync(file) && (!is("retries-flushes") || fsync(file))) return 1;
    return rename("new", "db") || (!is("forgets-folder") && fsync(folder));
}

static int overwrite(int size) {
    int file = open("db", O_RDWR | (is("truncates") ? O_TRUNC : 0));
    if (!strstr(way, "mapped")) return write(file, bytes, size) != size || fsync(file);
    char *mapping = mmap(0, size, PROT_WRITE, MAP_SHARED, file, 0);
    memcpy(mapping, bytes, size);
    return is("mapped") && msync(mapping, size, MS_SYNC);
}

/* The writer leaves `lock`, which makes the next start build `db` from `good`. A start that cannot write removes `lock` too. */
static int unlocks(int writes) {
    int acknowledged = 0, lock = open("lock", writes ? O_CREAT : O_RDONLY, 0644), folder = open(".", O_RDONLY);
    if (writes && (lock < 0 || fsync(folder))) return 1;
    if (writes) {
        int good = open("good", O_WRONLY | O_CREAT, 0644);
        if (write(good, "1", 1) != 1 || fsync(good) || fsync(folder)) return 1;
        return puts("1") < 0;
    }
    if (lock >= 0 && !access("good", F_OK)) {
        int repair = open("repair", O_WRONLY | O_CREAT, 0644);
        if (repair < 0) return 1;
        if (write(repair, "1", 1) != 1) return unlink("lock"), 1;
        if (fsync(repair) || rename("repair", "db") || fsync(folder) || unlink("lock")) return 1;
    }
    return scanf("%d", &acknowledged) == 1 && access("db", F_OK) && puts("the counter is lost");
}

/* Stores a count to a later page of a mapping, and then marks it as complete in the first. That survives a kill. */
static int marks(int writes) {
    int file = open("db", O_RDWR | O_CREAT, 0644), acknowledged = 0;
    char *pages = ftruncate(file, 8192) ? 0 : mmap(0, 8192, PROT_WRITE, MAP_SHARED, file, 0);
    for (int count = 1; writes && count <= 3; count++) {
        if (is("marks-late")) dprintf(1, "%d\n", count);
        pages[4096] = count, pages[0] = count;
        if (is("marks")) dprintf(1, "%d\n", count);
    }
    while (!writes && scanf("%d", &acknowledged) == 1) {}
    if (pages[0] < acknowledged) return puts("the count is lost"), 1;
    return !writes && (pages[4096] < pages[0] || pages[4096] > acknowledged + 1);
}

int main(int argc, char **argv) {
    way = argv[2];
    if (strstr(way, "marks")) return marks(!strcmp(argv[1], "write"));
    if (is("unlocks")) return unlocks(!strcmp(argv[1], "write"));
    int in_place = is("truncates") || strstr(way, "in-place") || strstr(way, "mapped");
    int size = in_place && !is("in-place") ? 256 : is("ignores-short-writes") ? 1000 : 1024, acknowledged = 0;
    for (int count = 1; !strcmp(argv[1], "write"); count++) {
        if (count > 3) return 0;
        memset(bytes, count, size);
        if (in_place && count > 1 ? overwrite(size) : replace(size)) return 1;
        printf("%d\n", count);
        if (!is("buffers")) fflush(stdout);
    }
    while (!is("blind") && scanf("%d", &acknowledged) == 1) {}
    int file = open("db", O_RDONLY);
    if (file >= 0 && (read(file, bytes, size) != size || memcmp(bytes, bytes + 1, size - 1))) return puts("damaged"), 1;
    if (is("executable") && file >= 0 && access("db", X_OK)) return puts("the mode is lost"), 1;
    if (bytes[0] < acknowledged) return printf("%d of %d\n", bytes[0], acknowledged), 1;
    return is("repairs") && file >= 0 && write(open("db", O_WRONLY | O_TRUNC), bytes, size) != size;
}
