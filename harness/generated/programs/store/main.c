#include "store.h"

static int make_mark(void) { return mark(setting("file", "")), puts("marked") < 0; }

static int idle(void) {
    while (pause()) {
    }
    return 0;
}

static int version(void) { return puts("store 1.0") < 0; }

int main(int count, char **arguments) {
    static const struct {
        const char *name;
        int (*run)(void);
    } parts[] = {
        {"db", database},
        {"app", front},
        {"member", member},
        {"client", client},
        {"check", check},
        {"audit", final_check},
        {"probe", probe},
        {"status", status},
        {"seed", seed},
        {"members", members},
        {"compact", compact},
        {"mark", make_mark},
        {"version", version},
        {"write", write_storage},
        {"verify", verify_storage},
        {"sleep", idle},
        {"parallel_driver_check", check},
        {"parallel_driver_consume", consume},
        {"anytime_version", version},
        {"finally_audit", final_check},
        {"eventually_audit", final_check},
    };
    // Under another name, such as that of a test template, the name is the part.
    bool is_named = strcmp(basename(arguments[0]), "store") || count < 2;
    signal(SIGPIPE, SIG_IGN);
    read_settings(arguments + (is_named ? 1 : 2));
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (!strcmp(parts[i].name, is_named ? basename(arguments[0]) : arguments[1])) return parts[i].run();
    return puts("usage: store PART [NAME=VALUE...]"), 64;
}
