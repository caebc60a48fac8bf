"""Creates the counter. `fence` is the highest token that has touched it."""

import os

import psycopg2

with psycopg2.connect(
    host=os.environ["DB_HOST"], user="postgres", sslmode="disable"
) as db:
    db.cursor().execute("create table counter as select 0 as value, 0 as fence")
