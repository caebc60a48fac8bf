/* A setting is an argument NAME=VALUE, a variable STORE_NAME, or a line of the file that the setting `conf` names. */
#include "store.h"

#include <ctype.h>

static char *pairs[64];
static int count;

void read_settings(char **arguments) {
    for (; *arguments; arguments++) pairs[count++] = *arguments;
    for (char **variable = environ; *variable; variable++) {
        if (strncmp(*variable, "STORE_", 6)) continue;
        char *pair = pairs[count++] = strdup(*variable + 6);
        for (; *pair != '='; pair++) *pair = tolower(*pair);
    }
    const char *path = setting("conf", NULL);
    if (!path) return;
    FILE *file = fopen(path, "r");
    if (!file) die(path);
    while (fscanf(file, "%ms", &pairs[count]) == 1) count++;
    fclose(file);
}

const char *setting(const char *name, const char *otherwise) {
    size_t length = strlen(name);
    for (int i = 0; i < count; i++)
        if (!strncmp(pairs[i], name, length) && pairs[i][length] == '=') return pairs[i] + length + 1;
    return otherwise;
}

long number(const char *name, long otherwise) {
    const char *text = setting(name, NULL);
    return text ? atol(text) : otherwise;
}

bool is(const char *name, const char *value) { return !strcmp(setting(name, ""), value); }
