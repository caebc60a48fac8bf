/* Enough JSON for the client protocol. Input is trusted, and what is missing reads as null. */
#include "store.h"

static const Json null = {.text = "null", .length = 4};

static const char *after_string(const char *at) {
    for (at++; *at && *at != '"'; at++) at += *at == '\\';
    return at + !!*at;
}

static Json *parse_at(const char **at) {
    Json *json = calloc(1, sizeof *json);
    if (!json) die("memory");
    json->text = *at += strspn(*at, " ");
    if (**at == '"') {
        *at = after_string(*at);
    } else if (**at == '[' || **at == '{') {
        bool is_object = *(*at)++ == '{';
        for (Json **last = &json->first; *at += strspn(*at, ", "), **at && !strchr("]}", **at); last = &(*last)->next) {
            const char *name = *at + 1;
            if (is_object) *at = after_string(*at), *at += strspn(*at, ": ");
            *last = parse_at(at);
            (*last)->name = name;
        }
        *at += !!**at;
    } else {
        *at += strcspn(*at, ",]} ");
    }
    json->length = *at - json->text;
    return json;
}

Json *parse(const char *text) { return parse_at(&text); }

void release(Json *json) {
    for (Json *next; json; json = next) {
        next = json->next;
        release(json->first);
        free(json);
    }
}

const Json *field(const Json *object, const char *name) {
    size_t length = strlen(name);
    EACH(child, object)
        if (!strncmp(child->name, name, length) && child->name[length] == '"') return child;
    return &null;
}

const Json *item(const Json *list, int index) {
    EACH(child, list)
        if (!index--) return child;
    return &null;
}

bool equals(const Json *json, const char *text) {
    return (size_t)json->length == strlen(text) + 2 && !strncmp(json->text + 1, text, json->length - 2);
}

long integer(const Json *json) { return strchr("-0123456789", *json->text) ? atol(json->text) : NIL; }

void print_json(FILE *out, const Json *json) { fwrite(json->text, 1, json->length, out); }

void print_integer(FILE *out, long value) { value == NIL ? fputs("null", out) : fprintf(out, "%ld", value); }
