/* One static program that plays every part of a generated system: database, application, member of an election,
 * client, test command and storage engine. Its first argument is the part, and the others are settings. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* settings.c */
void read_settings(char **arguments);
const char *setting(const char *name, const char *otherwise);
long number(const char *name, long otherwise);
bool is(const char *name, const char *value);

/* life.c */
void begin_life(const char *part);
bool has_bug(const char *bug);
bool sabotaged(const char *bug);
long now_ms(void);
long random_number(void);
void sleep_ms(long ms);
void in_thread(void *(*body)(void *), void *argument);
void log_exception(const char *message);
void mark(const char *file);
void report_assertion(bool is_hit, bool holds);
_Noreturn void die(const char *what);

/* json.c. A value points into the text that it was parsed from. */
typedef struct Json {
    const char *text, *name;
    int length;
    struct Json *first, *next;
} Json;
#define NIL LONG_MIN
#define EACH(child, parent) for (const Json *child = (parent)->first; child; child = child->next)
Json *parse(const char *text);
void release(Json *json);
const Json *field(const Json *object, const char *name);
const Json *item(const Json *list, int index);
bool equals(const Json *json, const char *text);
long integer(const Json *json);
void print_json(FILE *out, const Json *json);
void print_integer(FILE *out, long value);

/* table.c */
enum Kind {
    REGISTER,
    SET,
    LIST,
    CELL,
    ROW,
    ISOLATED_ROW,
    ENTRY,
    QUEUE,
    LOG,
    POSITION,
    FOLLOWED,
    COUNTER,
    IDS,
    BANK,
    SKEW,
    LOCK,
    RESOURCE,
    LEASE,
    CHANGE,
    WATCHED,
    REVISION,
    ANSWERED,
};
typedef struct {
    long *items;
    int count;
} List;
List get(enum Kind kind, long key);
long get_one(enum Kind kind, long key, long otherwise);
void put(enum Kind kind, long key, int count, const long *items);
void put_one(enum Kind kind, long key, long value);
int push(enum Kind kind, long key, long value);
void begin_undoable(void);
void undo(void);

/* objects.c */
bool changes_state(const Json *request);
bool execute(const Json *request, long now, FILE *out);

/* journal.c */
void open_journal(void (*replay)(long now, const char *request));
void append_to_journal(long now, const char *request);
void rewrite_journal(void);

/* network.c */
typedef struct {
    int socket;
    char *buffer;
    size_t filled, taken, size;
} Link;
bool dial(Link *link, const char *endpoint, bool waits);
bool send_text(Link *link, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool fill(Link *link);
char *buffered_line(Link *link);
char *read_line(Link *link);
void hang_up(Link *link);
_Noreturn void serve(int port, char *(*answer)(const char *line, Link *upstream), char *(*page)(void));
Json *ask(const char *endpoint, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* audit.c */
const char *audit(List acknowledged, const Json *stored, long *culprit);

/* The parts. */
int database(void), front(void), member(void), client(void), check(void), consume(void), final_check(void);
int write_storage(void), verify_storage(void);
int probe(void), status(void), seed(void), members(void), compact(void);
