/* Every operation of the client protocol. The result depends only on the request, the time and the table, so that the
 * journal can be replayed. Each function prints the value of its answer, and returns false to refuse. */
#include "store.h"

typedef struct {
    const Json *f, *value;
    long key, session, now;
    FILE *out;
} Call;

#define F(name) equals(call.f, name)
#define SAY(...) (fprintf(call.out, __VA_ARGS__) >= 0)
#define COMMA(child, parent) ((child) == (parent)->first ? "" : ",")

static bool echo(Call call) { return print_json(call.out, call.value), true; }

static bool say_integer(Call call, long value) { return print_integer(call.out, value), true; }

static bool say_list(Call call, List list) {
    fputc('[', call.out);
    for (int i = 0; i < list.count; i++) fprintf(call.out, i ? ",%ld" : "%ld", list.items[i]);
    return SAY("]");
}

static long add(enum Kind kind, long key, long amount, long initial) {
    put_one(kind, key, get_one(kind, key, initial) + amount);
    return get_one(kind, key, initial);
}

/* With the bug `lags`, a read misses the request right before it, if that was another client's write. That is sequentially consistent. */
static long lagging(Call call, long value) {
    static long key = NIL, before;
    static pthread_t writer;
    bool misses = F("read") && key == call.key && !pthread_equal(writer, pthread_self()) && sabotaged("lags");
    long seen = misses ? before : value;
    key = F("write") && call.key >= 0 ? call.key : NIL, before = value, writer = pthread_self();
    return seen;
}

static bool on_register(Call call) {
    long old = get_one(REGISTER, call.key, NIL), seen = lagging(call, old);
    if (F("read")) return say_integer(call, seen);
    if (F("cas") && old != integer(item(call.value, 0))) return SAY("\"mismatch\"");
    put_one(REGISTER, call.key, integer(F("cas") ? item(call.value, 1) : call.value));
    return echo(call);
}

static bool on_set(Call call) {
    if (F("read")) return say_list(call, get(SET, call.key));
    push(SET, call.key, integer(call.value));
    return echo(call);
}

static void select_rows(Call call, enum Kind kind, const Json *predicate) {
    const Json *range = item(predicate, 1), *modulo = item(predicate, 2);
    const char *comma = "";
    fputc('[', call.out);
    for (long key = integer(item(range, 1)); key < integer(item(range, 2)); key++) {
        long value = get_one(kind, key, NIL);
        if (value == NIL || value % integer(item(modulo, 1)) != integer(item(modulo, 2))) continue;
        fprintf(call.out, "%s[%ld,%ld]", comma, key, value);
        comma = ",";
    }
    fputc(']', call.out);
}

static bool transaction(Call call, enum Kind kind) {
    EACH(step, call.value)
        if (equals(item(step, 0), "abort")) return false;
    fputc('[', call.out);
    EACH(step, call.value) {
        const Json *what = item(step, 1), *value = item(step, 2);
        long key = integer(what);
        call.f = item(step, 0);
        fprintf(call.out, "%s[%.*s,%.*s,", COMMA(step, call.value), call.f->length, call.f->text, what->length,
                what->text);
        if (F("append")) push(LIST, key, integer(value));
        if (F("w") || F("delete")) put_one(kind, key, integer(value));
        if (F("rp"))
            select_rows(call, kind, what);
        else if (F("r") && kind == LIST)
            say_list(call, get(LIST, key));
        else if (F("r"))
            say_integer(call, get_one(kind, key, NIL));
        else
            print_json(call.out, value);
        fputc(']', call.out);
    }
    return SAY("]");
}

static bool on_lists(Call call) { return transaction(call, LIST); }

static bool on_cells(Call call) { return transaction(call, CELL); }

static bool on_rows(Call call) { return transaction(call, ROW); }

static bool on_isolated_rows(Call call) { return transaction(call, ISOLATED_ROW); }

/* This entry of the map holds the key after the greatest one that was ever written. */
enum { END_OF_MAP = -1 };

static bool has(Call call, const char *name) { return field(call.value, name) != field(call.value, "no such part"); }

static long bound(Call call, const char *name, const char *neighbour, long otherwise) {
    if (has(call, name)) return integer(field(call.value, name));
    return has(call, neighbour) ? integer(field(call.value, neighbour)) + 1 : otherwise;
}

static bool on_range(Call call) {
    long least = bound(call, "from", "after", 0), end = bound(call, "to", "through", get_one(ENTRY, END_OF_MAP, 0));
    long limit = has(call, "limit") ? integer(field(call.value, "limit")) : -1, rows = 0;
    fputc('[', call.out);
    for (long i = 0; i < end - least && rows != limit; i++) {
        long key = has(call, "reverse") ? end - 1 - i : least + i, value = get_one(ENTRY, key, NIL);
        if (value == NIL) continue;
        if (rows++) fputc(',', call.out);
        if (has(call, "keys-only"))
            fprintf(call.out, "%ld", key);
        else
            fprintf(call.out, "[%ld,%ld]", key, value);
        if (F("delete-range")) put_one(ENTRY, key, NIL);
    }
    return SAY("]");
}

static bool on_map(Call call) {
    if (F("scan") || F("delete-range")) return on_range(call);
    long old = get_one(ENTRY, call.key, NIL);
    if (F("read")) return say_integer(call, old);
    put_one(ENTRY, call.key, integer(call.value));
    if (F("delete")) return old == NIL ? SAY("false") : SAY("{\"value\":%ld}", old);
    if (call.key >= get_one(ENTRY, END_OF_MAP, 0)) put_one(ENTRY, END_OF_MAP, call.key + 1);
    return echo(call);
}

static bool on_queue(Call call) {
    if (F("enqueue")) return push(QUEUE, call.key, integer(call.value)), echo(call);
    List queue = get(QUEUE, call.key);
    long oldest = get_one(QUEUE, call.key, NIL);
    if (queue.count) put(QUEUE, call.key, queue.count - 1, queue.items + 1);
    return say_integer(call, oldest);
}

/* A transaction does not see the messages that it has sent itself. */
static void poll_logs(Call call, const Json *poll) {
    List followed = get(FOLLOWED, call.session);
    long reached[followed.count + 1];
    fputs("[\"poll\",{", call.out);
    for (int i = 0; i < followed.count; i++) {
        List log = get(LOG, followed.items[i]);
        for (const Json *step = call.value->first; step != poll; step = step->next)
            log.count -= equals(item(step, 0), "send") && integer(item(step, 1)) == followed.items[i];
        long from = get(POSITION, call.session).items[i];
        fprintf(call.out, "%s\"%ld\":[", i ? "," : "", followed.items[i]);
        for (long at = from; at < log.count; at++)
            fprintf(call.out, "%s[%ld,%ld]", at > from ? "," : "", at, log.items[at]);
        fputc(']', call.out);
        reached[i] = log.count;
    }
    put(POSITION, call.session, followed.count, reached);
    fputs("}]", call.out);
}

static bool on_log(Call call) {
    if (F("assign")) {
        put(FOLLOWED, call.session, 0, &call.key);
        put(POSITION, call.session, 0, &call.key);
        EACH(log, call.value) push(FOLLOWED, call.session, integer(log)), push(POSITION, call.session, 0);
        return echo(call);
    }
    fputc('[', call.out);
    EACH(step, call.value) {
        long log = integer(item(step, 1)), message = integer(item(step, 2));
        fputs(COMMA(step, call.value), call.out);
        if (equals(item(step, 0), "poll"))
            poll_logs(call, step);
        else
            fprintf(call.out, "[\"send\",%ld,[%d,%ld]]", log, push(LOG, log, message), message);
    }
    return SAY("]");
}

static bool on_counter(Call call) {
    if (F("add")) return add(COUNTER, call.key, integer(call.value), 0), echo(call);
    if (F("increment")) return say_integer(call, add(COUNTER, call.key, 1, 0));
    if (call.key != NIL) return say_integer(call, get_one(COUNTER, call.key, 0));
    fputc('{', call.out);
    EACH(key, call.value)
        fprintf(call.out, "%s\"%ld\":%ld", COMMA(key, call.value), integer(key), get_one(COUNTER, integer(key), 0));
    return SAY("}");
}

static bool on_ids(Call call) { return say_integer(call, add(IDS, 0, 1, 0)); }

static bool on_bank(Call call) {
    if (F("read")) {
        fputc('{', call.out);
        EACH(opening, call.value) {
            long account = atol(opening->name);
            fprintf(call.out, "%s\"%ld\":%ld", COMMA(opening, call.value), account,
                    get_one(BANK, account, integer(opening)));
        }
        return SAY("}");
    }
    long from = integer(field(call.value, "from")), amount = integer(field(call.value, "amount"));
    long opening = integer(field(call.value, "opening"));
    if (get_one(BANK, from, opening) < amount) return SAY("\"insufficient\"");
    add(BANK, from, -amount, opening);
    add(BANK, integer(field(call.value, "to")), amount, opening);
    return echo(call);
}

static bool on_skew(Call call) { return !get_one(SKEW, call.key, 0) && (put_one(SKEW, call.key, 1), echo(call)); }

static bool on_lock(Call call) {
    enum { HOLDER, LIFETIME, END };
    List stored = get(LOCK, call.key);
    long lock[3] = {0};
    if (stored.count) memcpy(lock, stored.items, sizeof lock);
    bool is_held = call.now < lock[END];
    if (F("acquire")) {
        if (is_held) return false;
        long token = add(IDS, 1, 1, 0), lifetime = integer(call.value);
        put(LOCK, call.key, 3, (long[]){token, lifetime, call.now + lifetime});
        return SAY("[%ld,%ld]", token, token);
    }
    long token = integer(F("release") ? item(call.value, 0) : call.value);
    if (!is_held || lock[HOLDER] != token) return SAY(F("write") ? "\"refused\"" : "\"lost\"");
    if (F("write")) {
        long before = get_one(RESOURCE, call.key, NIL);
        put_one(RESOURCE, call.key, token);
        return SAY("[%ld,", token) && say_integer(call, before) && SAY("]");
    }
    lock[END] = F("renew") ? call.now + lock[LIFETIME] : 0;
    put(LOCK, call.key, 3, lock);
    return F("renew") ? echo(call) : SAY("\"released\"");
}

static bool on_lease(Call call) {
    if (F("grant")) {
        put(LEASE, call.key, 2, (long[]){integer(call.value), call.now + 1000 * integer(call.value)});
        return echo(call);
    }
    List lease = get(LEASE, call.key);
    return say_integer(call, lease.count && call.now < lease.items[1] ? lease.items[0] : NIL);
}

/* As in etcd, an empty store is at revision 1. */
static long revision(void) { return get_one(REVISION, 0, 1); }

static bool change(Call call) {
    long next = revision() + 1;
    EACH(write, call.value) {
        long key = integer(item(write, 0)), value = integer(item(write, 1));
        if (value == NIL && get_one(WATCHED, key, NIL) == NIL) continue;
        put_one(WATCHED, key, value);
        push(CHANGE, next, key);
        push(CHANGE, next, value);
        put_one(REVISION, 0, next);
    }
    return say_integer(call, revision() == next ? next : NIL);
}

static bool on_watch(Call call) {
    if (F("change")) return change(call);
    long from = integer(item(call.value, 0));
    const char *comma = "";
    fputc('[', call.out);
    for (long at = from < 2 ? 2 : from; at <= revision(); at++, comma = ",") {
        List writes = get(CHANGE, at);
        fprintf(call.out, "%s[", comma);
        for (int i = 0; i < writes.count; i += 2) {
            fprintf(call.out, "%s[%ld,%ld,", i ? "," : "", at, writes.items[i]);
            print_integer(call.out, writes.items[i + 1]);
            fputc(']', call.out);
        }
        fputc(']', call.out);
    }
    if (*item(call.value, 2)->text == 't' && from <= revision() + 1) fprintf(call.out, "%s[[%ld]]", comma, revision());
    return SAY("]");
}

static bool on_replica(Call call) {
    if (F("change")) return change(call);
    if (integer(call.value) > revision()) return SAY("[null,0]");
    unsigned digest = 0;
    for (long at = 2; at <= integer(call.value); at++) {
        List writes = get(CHANGE, at);
        for (int i = 0; i < writes.count; i++) digest = digest * 31 + writes.items[i];
    }
    return SAY("[%u,0]", digest);
}

/* A read of a lease is recorded too, so that what has expired stays expired. */
bool changes_state(const Json *request) {
    const Json *f = field(request, "f");
    return equals(field(request, "on"), "lease") || !(equals(f, "read") || equals(f, "scan") || equals(f, "watch") || equals(f, "digest"));
}

bool execute(const Json *request, long now, FILE *out) {
    static const struct {
        const char *name;
        bool (*run)(Call);
    } objects[] = {
        {"register", on_register}, {"set", on_set},     {"append", on_lists}, {"wr", on_cells},
        {"rows", on_rows},         {"queue", on_queue}, {"log", on_log},      {"counter", on_counter},
        {"isolation", on_isolated_rows},    {"ids", on_ids},     {"bank", on_bank},    {"skew", on_skew},
        {"lock", on_lock},         {"lease", on_lease}, {"watch", on_watch},  {"replica", on_replica},
        {"map", on_map},
    };
    Call call = {field(request, "f"),
                 field(request, "value"),
                 integer(field(request, "key")),
                 integer(field(request, "session")),
                 now,
                 out};
    for (size_t i = 0; i < sizeof objects / sizeof *objects; i++)
        if (equals(field(request, "on"), objects[i].name)) return objects[i].run(call);
    return false;
}
