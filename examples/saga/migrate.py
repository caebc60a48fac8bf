"""Creates the tables."""

import os

import psycopg2

LEDGER = """create table ledger (
    key text primary key, transfer bigint not null, amount int not null check ({})
);"""
SAGAS = """create table sagas (
    id bigint primary key, amount int not null, state text not null default 'new'
);"""

# West refuses large amounts, so some sagas have to compensate.
schemas = {
    "EAST_HOST": LEDGER.format("true") + SAGAS,
    "WEST_HOST": LEDGER.format("amount <= 70"),
}
for host, schema in schemas.items():
    with psycopg2.connect(
        host=os.environ[host], user="postgres", sslmode="disable"
    ) as db:
        db.cursor().execute(schema)
