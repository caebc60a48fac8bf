/* A durable counter and a calculator on port 7000, or with two arguments their client.
 *
 * A request is a line: `add ID`, `get 0`, `sum 0` or `double N`. The answer is a line with a number, and to `http 1` a
 * page. The words in FLAWS say how the server differs. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define HAS(flaw) (getenv("FLAWS") && strstr(getenv("FLAWS"), flaw))

static long ids[1 << 16];

static int ask(const char *host, const char *request) {
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(7000), .sin_addr.s_addr = inet_addr(host)};
    int link = socket(AF_INET, SOCK_STREAM, 0);
    char answer[128] = "";
    if (connect(link, (void *)&to, sizeof to) || dprintf(link, "%s\n", request) < 0 || read(link, answer, 127) <= 0)
        return puts("connection refused"), 1;
    return fputs(answer, stdout) < 0;
}

static void crash(int unused) { (void)unused, abort(); }

/* Starts a child that dies of this signal: by itself, or because its parent sends it. */
static void lose_child(int signal, int is_sent) {
    pid_t child = fork();
    if (!child) _exit(is_sent ? pause() : raise(signal));
    if (is_sent) kill(child, signal);
    waitpid(child, NULL, 0);
}

static long sum(long count) { return count ? ids[count - 1] + sum(count - 1) : 0; }

static int flush(int file) {
    if (HAS("never-flushes")) return 0;
    return HAS("syncs-all") ? (sync(), 0) : HAS("syncs-disk") ? syncfs(file) : fsync(file);
}

int main(int count, char **words) {
    signal(SIGPIPE, SIG_IGN);
    if (count == 3) return ask(words[1], words[2]);
    int is_restarted = mkdir("started", 0777) != 0;
    unsigned char die;
    if (getentropy(&die, 1)) return 1;
    if (HAS("forgets") && is_restarted) unlink("ids");
    if (HAS("sometimes-empties") && is_restarted && die % 4 == 0) unlink("ids");
    if (HAS("sometimes-exits") && !is_restarted && die % 4 == 0) return 1;
    if (HAS("segfaults") && is_restarted && !mkdir("crashed", 0777)) raise(SIGSEGV);
    if (HAS("exits-once") && is_restarted && !mkdir("crashed", 0777)) return 3;
    if (HAS("cannot-restart") && is_restarted) pause();
    if (HAS("aborts-at-a-stop")) signal(SIGTERM, crash);
    if (HAS("probes-the-processor") && !is_restarted) lose_child(SIGILL, 0);
    if (HAS("from-the-start") && !is_restarted && die % 4 == 0) mkdir("unlucky", 0777);
    int is_unlucky = HAS("from-the-start") ? !access("unlucky", F_OK) : is_restarted && die % 4 == 0;
    if (HAS("sometimes-crashes") && is_unlucky) lose_child(SIGSEGV, 0);
    if (HAS("always-needs-more") || (HAS("sometimes-needs-more") && is_unlucky)) syscall(SYS_mq_unlink, "queue");
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int door = socket(AF_INET, SOCK_STREAM, 0), file = open("ids", O_RDWR | O_CREAT | O_APPEND, 0644);
    fsync(open(".", O_RDONLY));
    long total = read(file, ids, sizeof ids) / (long)sizeof(long);
    setsockopt(door, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(door, (void *)&any, sizeof any) || listen(door, 128)) return 1;
    if (HAS("serves-late") && is_restarted) sleep(90);
    for (;;) {
        FILE *link = fdopen(accept(door, NULL, NULL), "r");
        char verb[8];
        long number, seen = 0;
        if (fscanf(link, "%7s %ld", verb, &number) == 2) {
            int is_add = !strcmp(verb, "add");
            if (is_unlucky && HAS(is_add ? "sometimes-refuses" : "sometimes-unreadable")) {
                dprintf(fileno(link), "no\n"), fclose(link);
                continue;
            }
            if (HAS("worker") && total == (HAS("late") ? 200 : 5)) lose_child(SIGABRT, HAS("kills"));
            if (HAS("wraps") && total >= 5) return lose_child(SIGSEGV, 0), 128 + SIGSEGV;
            for (long at = 0; HAS("recognizes-ids") && at < total; at++) seen |= ids[at] == number;
            if (is_add && !seen) {
                ids[total++] = number;
                if (write(file, &number, sizeof number) < 0 || flush(file)) return 1;
            }
            if (HAS("overflows") && total > 600) raise(SIGSEGV);
            if (HAS("gives-up") && !is_restarted && total > 600) return HAS("quietly") ? 0 : 2;
            if (HAS("recycles") && total == 10) return 0;
            if (HAS("recycles") && total == 15) raise(SIGSEGV);
            if (HAS("says-ok") && !strcmp(verb, "add"))
                dprintf(fileno(link), "ok\n");
            else if (HAS("lags") && !is_restarted && !strcmp(verb, "get"))
                dprintf(fileno(link), "0\n");
            else if (!strcmp(verb, "sum"))
                dprintf(fileno(link), "%ld\n", sum(total));
            else if (!strcmp(verb, "http"))
                dprintf(fileno(link), "HTTP/1.0 200 OK\r\n\r\n{\"state\":true,\"at\":\"2020-09-30T23:59:59Z\"}");
            else
                dprintf(fileno(link), "%ld\n", strcmp(verb, "double") ? total : 2 * number);
        }
        fclose(link);
    }
}
