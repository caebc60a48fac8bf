/* The rule of every generated test: each acknowledged ticket is stored, and none twice. */
#include "store.h"

static int ascending(const void *a, const void *b) { return (*(long *)a > *(long *)b) - (*(long *)a < *(long *)b); }

/* What is wrong with the ticket `culprit`, or NULL. */
const char *audit(List acknowledged, const Json *stored, long *culprit) {
    long *sorted = malloc(stored->length * sizeof *sorted);
    size_t count = 0;
    EACH(ticket, stored) sorted[count++] = integer(ticket);
    qsort(sorted, count, sizeof *sorted, ascending);
    const char *wrong = NULL;
    for (size_t i = 1; i < count && !wrong; i++)
        if ((*culprit = sorted[i]) == sorted[i - 1]) wrong = "is stored twice";
    for (int i = 0; i < acknowledged.count && !wrong; i++)
        if (*culprit = acknowledged.items[i], !bsearch(culprit, sorted, count, sizeof *sorted, ascending))
            wrong = "is lost";
    free(sorted);
    return wrong;
}
