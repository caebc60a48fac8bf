/* The database's memory: a list of integers for each kind and key. */
#include "store.h"

typedef struct Entry {
    enum Kind kind;
    long key;
    List list;
    struct Entry *next;
} Entry;

static Entry *buckets[1 << 12];
/* What was overwritten since `begin_undoable`, newest first. */
static Entry *overwritten;
static bool is_undoable;

static void *resized(void *memory, size_t bytes) {
    if (!(memory = realloc(memory, bytes + 1))) die("memory");
    return memory;
}

static Entry *prepend(Entry **first, enum Kind kind, long key) {
    Entry *entry = resized(NULL, sizeof *entry);
    *entry = (Entry){.kind = kind, .key = key, .next = *first};
    return *first = entry;
}

static Entry *find(enum Kind kind, long key) {
    Entry **bucket = &buckets[(key * 31UL + kind) % (sizeof buckets / sizeof *buckets)];
    for (Entry *entry = *bucket; entry; entry = entry->next)
        if (entry->kind == kind && entry->key == key) return entry;
    return prepend(bucket, kind, key);
}

static List copy(int count, const long *items) {
    return (List){memcpy(resized(NULL, count * sizeof *items), items, count * sizeof *items), count};
}

static List *changing(enum Kind kind, long key) {
    List *list = &find(kind, key)->list;
    if (is_undoable) prepend(&overwritten, kind, key)->list = copy(list->count, list->items);
    return list;
}

List get(enum Kind kind, long key) { return find(kind, key)->list; }

long get_one(enum Kind kind, long key, long otherwise) {
    List list = get(kind, key);
    return list.count ? list.items[0] : otherwise;
}

void put(enum Kind kind, long key, int count, const long *items) {
    List *list = changing(kind, key), new = copy(count, items);
    free(list->items);
    *list = new;
}

void put_one(enum Kind kind, long key, long value) { put(kind, key, 1, &value); }

/* Returns the position of the new item. */
int push(enum Kind kind, long key, long value) {
    List *list = changing(kind, key);
    list->items = resized(list->items, (list->count + 1) * sizeof value);
    list->items[list->count] = value;
    return list->count++;
}

void begin_undoable(void) { is_undoable = true; }

void undo(void) {
    is_undoable = false;
    for (Entry *old; (old = overwritten); free(old)) {
        overwritten = old->next;
        put(old->kind, old->key, old->list.count, old->list.items);
        free(old->list.items);
    }
}
