/* `store write` makes transactions, and prints the number of each that is committed.
 * `store verify` reads those numbers, and checks that the database has all of them and at most one more, each one whole. */
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TRANSACTIONS = 12 };
static sqlite3 *db;

/* Runs statements, and returns the first column of the last row. */
static long query(const char *sql) {
    long result = 0;
    for (sqlite3_stmt *statement; *sql; sqlite3_finalize(statement)) {
        int code = sqlite3_prepare_v2(db, sql, -1, &statement, &sql);
        while (code == SQLITE_OK && (code = sqlite3_step(statement)) == SQLITE_ROW) {
            result = sqlite3_column_int64(statement, 0);
            code = SQLITE_OK;
        }
        if (code != SQLITE_DONE) {
            fprintf(stderr, "%s\n", sqlite3_errmsg(db));
            exit(1);
        }
    }
    return result;
}

static int write_all(void) {
    for (int number = 1; number <= TRANSACTIONS; number++) {
        /* Each transaction adds a row and changes all others, so that it spans several pages. */
        query("BEGIN; CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, version INTEGER, data BLOB);"
              "INSERT INTO t (data) VALUES (randomblob(1500)); UPDATE t SET version = (SELECT max(id) FROM t); COMMIT");
        printf("%d\n", number);
        fflush(stdout);
    }
    return sqlite3_close(db);
}

static int verify(void) {
    long committed = 0, found = 0;
    while (scanf("%ld", &committed) == 1) {}
    if (query("SELECT count(*) FROM pragma_integrity_check WHERE integrity_check != 'ok'"))
        return puts("the integrity check fails"), 1;
    if (query("SELECT count(*) FROM sqlite_master")) {
        found = query("SELECT count(*) FROM t");
        if (!found || query("SELECT count(*) FROM t WHERE version IS NOT (SELECT count(*) FROM t)"))
            return puts("a transaction is there in part"), 1;
    }
    /* With synchronous=FULL, SQLite does not flush the removal of its journal, so a power loss may undo the last commit. */
    int may_undo = getenv("SQUALL_CRASH") && !strcmp(getenv("SQUALL_CRASH"), "power-loss") &&
                   query("PRAGMA synchronous") == 2 && query("SELECT journal_mode = 'delete' FROM pragma_journal_mode");
    if (found < committed - may_undo || found > committed + 1)
        return printf("%ld transactions were committed, and %ld are there\n", committed, found), 1;
    return sqlite3_close(db);
}

int main(int argc, char **argv) {
    if (argc != 2 || sqlite3_open("db", &db) != SQLITE_OK) return 2;
    query(getenv("PRAGMAS") ? getenv("PRAGMAS") : "");
    return strcmp(argv[1], "write") ? verify() : write_all();
}
