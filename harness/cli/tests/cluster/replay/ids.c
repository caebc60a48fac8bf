/* A Maelstrom node for unique IDs that now and then forgets to count, depending on the simulation's random numbers.
 * LOG adds a log line for each request. SHIFT moves all random numbers. FIXED removes the bug, and
 * CHATTY adds another. */
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

static unsigned draw(void) {
    unsigned number = 0;
    getrandom(&number, sizeof number, 0);
    return number;
}

static char *field(const char *line, const char *name, char *value) {
    sscanf(strstr(line, name) + strlen(name), "%31[^\",}]", value);
    return value;
}

static int generate(void) {
    static int next;
    int forgets = draw() % 48 == 0;
#ifdef FIXED
    forgets = 0;
#endif
    if (forgets) fputs("forgot to count\n", stderr);
    return getpid() * 1000 + (forgets ? next : next++);
}

int main(void) {
    char line[4096], src[32], dest[32], type[32], id[32];
#ifdef CHATTY
    puts("starting");
#endif
#ifdef SHIFT
    for (int i = 0; i < SHIFT; i++) draw();
#endif
    while (fgets(line, sizeof line, stdin)) {
#ifdef LOG
        fprintf(stderr, "request: %s", line);
#endif
        printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%s",
               field(line, "\"dest\":\"", dest), field(line, "\"src\":\"", src), field(line, "\"type\":\"", type),
               field(line, "\"msg_id\":", id));
        if (!strcmp(type, "generate")) printf(",\"id\":%d", generate());
        puts("}}");
        fflush(stdout);
    }
}
