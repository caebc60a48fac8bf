/* Makes the file calls of sequences that disk_sequences.py has drawn, and prints what a crash has left of them.
 *
 * A file of sequences has one in each line: its seed, and calls that end with semicolons. Each sequence gets a folder
 * that is named by its seed. A file's number is in its permissions, so it can be told under any name.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

enum { UNIT = 2048, SIZE = 16 * UNIT, FILES = 64, LINE = 4096, SEQUENCES = 4096 };
static const unsigned long SHUTDOWN = 0x8004587D;
static const unsigned WITHOUT_LOG_FLUSH = 2;

/* Files stay open until the crash, because closing one can start a write-back that nothing guarantees. */
static struct { int plain, dsync, sync; } files[FILES];
static char *sequences[SEQUENCES];
/* On ext4 and XFS a write of several pages may join them into a folio, which every later flush saves as one. */
static int writes_by_pages;

static int is(const char *one, const char *other) { return !strcmp(one, other); }

static int create(int file, const char *path) {
    files[file].plain = open(path, O_RDWR | O_CREAT | O_EXCL, 0600 | file);
    files[file].dsync = open(path, O_RDWR | O_DSYNC);
    return (files[file].sync = open(path, O_RDWR | O_SYNC)) < 0;
}

static int flush_folder(const char *path) {
    int folder = open(path, O_RDONLY);
    return fsync(folder) || close(folder);
}

static int store(int file, long at, long length, int value, int flushes) {
    char *memory = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    /* Reading ahead would join pages into folios, which are written back as one. */
    if (memory == MAP_FAILED || madvise(memory, SIZE, MADV_RANDOM)) return 1;
    memset(memory + at, value, length);
    long skipped = at % getpagesize();
    return (flushes && msync(memory + at - skipped, length + skipped, MS_SYNC)) || munmap(memory, SIZE);
}

static int send_bytes(int file, long at, long length, const char *bytes) {
    int source = memfd_create("source", 0);
    off_t from = 0;
    int failed = write(source, bytes, length) != length || lseek(file, at, SEEK_SET) != at ||
                 sendfile(file, source, &from, length) != length;
    return close(source) || failed;
}

static int write_range(const char *verb, int file, long at, long length, int value) {
    static char bytes[SIZE];
    long room = 2 * UNIT - at % (2 * UNIT);
    if (writes_by_pages && length > room)
        return write_range(verb, file, at, room, value) || write_range(verb, file, at + room, length - room, value);
    struct iovec part = {memset(bytes, value, length), length};
    if (is(verb, "sendfile")) return send_bytes(files[file].plain, at, length, bytes);
    if (is(verb, "RWF_DSYNC")) return pwritev2(files[file].plain, &part, 1, at, RWF_DSYNC) != length;
    int chosen = is(verb, "O_DSYNC") ? files[file].dsync : is(verb, "O_SYNC") ? files[file].sync : files[file].plain;
    return pwrite(chosen, bytes, length, at) != length;
}

/* Returns whether the call has failed. */
static int call(const char *text) {
    char verb[16], path[64], other[64];
    int file, value;
    long at, length;
    if (sscanf(text, "%15s %d %ld %ld %d %63s %63s", verb, &file, &at, &length, &value, path, other) != 7) return 1;
    at *= UNIT, length *= UNIT;
    int plain = files[file].plain;
    if (is(verb, "create")) return create(file, path);
    if (is(verb, "store") || is(verb, "msync")) return store(plain, at, length, value, is(verb, "msync"));
    if (length > 0) return write_range(verb, file, at, length, value);
    if (is(verb, "ftruncate")) return ftruncate(plain, at);
    if (is(verb, "fallocate")) return fallocate(plain, 0, 0, at);
    if (is(verb, "fsync")) return fsync(plain);
    if (is(verb, "fdatasync")) return fdatasync(plain);
    if (is(verb, "uncache")) return posix_fadvise(plain, 0, 0, POSIX_FADV_DONTNEED);
    if (is(verb, "fsync-folder")) return flush_folder(path);
    if (is(verb, "mkdir")) return mkdir(path, 0700);
    if (is(verb, "rename")) return rename(path, other);
    if (is(verb, "link")) return link(path, other);
    return !is(verb, "unlink") || unlink(path);
}

static int remove_one(const char *path, const struct stat *about, int kind, struct FTW *place) {
    return place->level > 0 && remove(path);
}

static void enter(int seed, int is_new) {
    char name[16];
    sprintf(name, "%d", seed);
    if ((is_new && (nftw(".", remove_one, 8, FTW_DEPTH) || mkdir(name, 0700))) || chdir(name)) perror(name), exit(1);
}

static void perform(char *sequence) {
    int seed = strtol(sequence, &sequence, 10);
    enter(seed, 1);
    for (char *text = strtok(sequence, ";\n"); text; text = strtok(NULL, ";\n"))
        if (call(text)) printf("failed %d %s: %s\n", seed, text, strerror(errno));
    if (chdir("..")) exit(1);
}

static int show_one(const char *path, const struct stat *about, int kind, struct FTW *place) {
    static unsigned char bytes[SIZE];
    if (place->level > 0) printf(" %s", path + 2);
    if (kind != FTW_F) return 0;
    int file = open(path, O_RDONLY);
    long length = read(file, bytes, SIZE);
    printf(":%d:%ld", about->st_mode & (FILES - 1), length / UNIT);
    for (long at = 0; at < length; at += UNIT) printf(":%d", bytes[at]);
    return close(file);
}

static void show(int seed) {
    enter(seed, 0);
    printf("left %d", seed);
    if (nftw(".", show_one, 8, 0) || chdir("..")) exit(1);
    puts("");
}

/* A node whose power fails again and again. Its /tmp, which is not on the faulty disk, says how far it has come. */
static void serve(int count, int nodes) {
    char host[16], shown[32], done[32];
    gethostname(host, sizeof host);
    for (int next = atoi(host + 1) - 1; next < count; next += nodes) {
        sprintf(shown, "/tmp/shown-%d", next), sprintf(done, "/tmp/done-%d", next);
        if (!access(shown, F_OK)) continue;
        if (access(done, F_OK)) {
            perform(sequences[next]), mkdir(done, 0700);
            break;
        }
        show(atoi(sequences[next])), mkdir(shown, 0700);
    }
    struct sockaddr_in ready = {AF_INET, htons(7000)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&ready, sizeof ready) || listen(listener, 8)) perror("port 7000"), exit(1);
    for (;;) close(accept(listener, NULL, NULL));
}

/* `write` of crash states. Only the states at the end of a sequence have its seed as the last line. */
static void write_all(int count) {
    for (int next = 0; next < count; next++) {
        int seed = atoi(sequences[next]);
        perform(sequences[next]);
        printf("ended %d\n", seed), sync(), puts("flushed");
        for (int file = 0; file < FILES && files[file].plain; file++)
            close(files[file].plain), close(files[file].dsync), close(files[file].sync);
        memset(files, 0, sizeof files);
    }
}

/* `verify` of crash states, which adds each state to a file outside the data directory. */
static int verify(const char *output) {
    char line[LINE] = "";
    int seed;
    if (!freopen(output, "a", stdout)) return 1;
    while (fgets(line, sizeof line, stdin)) continue;
    if (sscanf(line, "ended %d", &seed) == 1) show(seed);
    return 0;
}

int main(int argc, char **argv) {
    int count = 0;
    umask(0);
    setvbuf(stdout, NULL, _IOLBF, LINE);
    if (argc < 3) return fputs("usage: disk-calls crash|show|serve|write|verify ARGUMENT...\n", stderr), 2;
    if (is(argv[1], "show")) return show(atoi(argv[2])), 0;
    if (is(argv[1], "verify")) return verify(argv[2]);
    if (is(argv[1], "crash")) {
        writes_by_pages = 1;
        perform(argv[2]);
        return ioctl(open(".", O_RDONLY), SHUTDOWN, &WITHOUT_LOG_FLUSH);
    }
    FILE *list = fopen(argv[2], "r");
    for (char line[LINE]; list && count < SEQUENCES && fgets(line, sizeof line, list);) sequences[count++] = strdup(line);
    if (is(argv[1], "serve")) serve(count, atoi(argv[3]));
    else write_all(count);
    return !count;
}
