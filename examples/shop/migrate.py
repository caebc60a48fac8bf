"""Creates the tables."""

from common import connect

with connect() as db:
    db.cursor().execute("""
        create table stock (article bigint primary key, units int not null);
        create table orders (key bigint primary key);
        create table charges (id bigserial primary key, key bigint not null);
        create table outbox (id bigserial primary key, key bigint not null);
    """)
