/* A storage engine for crash states, in three layouts. It stores the numbers from 1 to `records`. */
#include "store.h"

#include <sys/mman.h>

enum { PAGE = 4096, SECTOR = 512, RECORD = 100 };

static void must(bool has_worked, const char *what) {
    if (has_worked) return;
    if (sabotaged("crashes-on-error")) raise(SIGSEGV);
    if (sabotaged("asserts-on-error")) log_exception("AssertionError: an acknowledged record is missing"), _exit(1);
    if (is("bug", "stops-silently")) _exit(1);
    if (sabotaged("complains-before-it-stops")) dprintf(2, "an acknowledged record is missing\n");
    if (is("asserts_success", "yes")) log_exception("AssertionError: the store is unavailable"), _exit(1);
    die(what);
}

static void flush(int file) {
    if (sabotaged("no-flush") || sabotaged("flushes-at-close")) return;
    /* Like a library, this ignores the error of its own flush. Linux reports it through `file` too. */
    if (is("library", "yes")) {
        char path[32];
        snprintf(path, sizeof path, "/proc/self/fd/%d", file);
        int own = open(path, O_RDWR);
        fsync(own), close(own);
    }
    must(!(is("sync", "fdatasync") ? fdatasync(file) : fsync(file)) || sabotaged("ignores-flush-errors"), "flushing");
}

static void flush_folder(const char *path) {
    int folder = open(path, O_RDONLY);
    must(!fsync(folder), path);
    close(folder);
}

static int create(const char *path, int flags) {
    int file = open(path, O_RDWR | O_CREAT | flags, 0644);
    must(file >= 0, path);
    return file;
}

static void write_record(int file, int value, off_t at) {
    char record[RECORD];
    must(pwrite(file, memset(record, value, RECORD), RECORD, at) == RECORD, "writing");
}

static bool has_record(int file, int value, off_t at) {
    char record[RECORD], expected[RECORD];
    return pread(file, record, RECORD, at) == RECORD && !memcmp(record, memset(expected, value, RECORD), RECORD);
}

/* The first byte counts the records, which have a page each. */
static void commit_with_header(int file, char count) {
    write_record(file, count, count * PAGE);
    if (!sabotaged("flushes-only-the-header")) flush(file);
    if (is("header", "msync")) {
        char *header = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        must(header != MAP_FAILED, "mapping");
        *header = count;
        must(is("bug", "no-flush") || !msync(header, PAGE, MS_SYNC), "flushing the header");
        munmap(header, PAGE);
    } else {
        int header = create("tables/data", is("header", "O_SYNC") ? O_SYNC : O_DSYNC);
        must(write(header, &count, 1) == 1, "writing the header");
        close(header);
    }
}

static void commit_by_renaming(int count) {
    bool is_in_place = sabotaged("overwrites");
    int file = create(is_in_place ? "tables/data" : "tables/new", O_TRUNC);
    write_record(file, count, 0);
    flush(file);
    close(file);
    must(is_in_place || !rename("tables/new", "tables/data"), "renaming");
    flush_folder(sabotaged("flushes-another-folder") ? "." : "tables");
}

/* Like many engines, it refuses a file with a part of a page, which no disk leaves. */
static void add_index_page(void) {
    int file = create("tables/index", O_APPEND);
    must(write(file, (char[SECTOR]){1}, SECTOR) == SECTOR, "writing the index");
    close(file);
}

static bool has_whole_index(void) {
    struct stat about;
    return stat("tables/index", &about) || about.st_size % SECTOR == 0;
}

static void enter_folder(void) {
    if (is("banner", "yes")) dprintf(2, "no handler for SIGSEGV is installed\n");
    const char *folder = setting("folder", ".");
    mkdir(folder, 0755);
    must(!chdir(folder), folder);
}

int write_storage(void) {
    enter_folder();
    must(!mkdir("tables", 0755) || errno == EEXIST, "tables");
    flush_folder(".");
    int file = is("layout", "rename") ? -1 : create("tables/data", 0);
    if (is("layout", "header")) write_record(file, 0, 0), flush(file);
    if (is("careless", "checks-only-lengths")) must(!ftruncate(file, 16 * RECORD) && !fsync(file), "preallocating");
    flush_folder("tables");
    for (int count = 1, printed = 0; count <= number("records", 4); count++) {
        if (is("index", "yes") && count < 3) add_index_page();
        /* The batches have 1, 2 and 5 records. */
        if (is("batches", "yes") && count != 1 && count != 3 && count != 8) {
            write_record(file, count, count * PAGE);
            continue;
        }
        if (is("layout", "rename"))
            commit_by_renaming(count);
        else if (is("layout", "header"))
            commit_with_header(file, count);
        else
            write_record(file, count, (count - 1) * RECORD), flush(file);
        while (printed < count) printf("stored %d\n", ++printed);
        if (!is("careless", "buffers-output")) fflush(stdout);
    }
    must(!is("bug", "flushes-at-close") || !syncfs(open(".", O_RDONLY)), "flushing");
    return 0;
}

int verify_storage(void) {
    enter_folder();
    int acknowledged = 0, file = open("tables/data", O_RDONLY);
    while (scanf("stored %d\n", &acknowledged) == 1) {
    }
    if (is("careless", "checks-only-names")) return acknowledged && file < 0;
    if (is("careless", "checks-only-lengths")) return acknowledged && lseek(file, 0, SEEK_END) < RECORD;
    char stored = 0;
    bool is_whole = has_whole_index();
    if (is("layout", "rename")) {
        is_whole &= file < 0 || (read(file, &stored, 1) == 1 && stored > 0 && has_record(file, stored, 0));
    } else if (is("layout", "header")) {
        if (read(file, &stored, 1) != 1) stored = 0;
        for (int count = 1; count <= stored; count++) is_whole &= has_record(file, count, count * PAGE);
    } else {
        while (has_record(file, stored + 1, stored * RECORD)) stored++;
    }
    if (!is_whole || stored > number("records", 4)) return puts("a record is damaged"), 1;
    const char *crash = getenv("SQUALL_CRASH");
    bool may_lose = is("loses_by", "kill") || (crash && is("loses_by", crash));
    if (is("asserts", "yes")) report_assertion(true, stored >= acknowledged || may_lose);
    if (stored < acknowledged && !may_lose)
        return printf("%d of %d records are left\n", stored, acknowledged), 1;
    return 0;
}
