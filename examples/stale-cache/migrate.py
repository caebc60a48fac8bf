"""Creates the table."""

import os

import psycopg2

with psycopg2.connect(
    host=os.environ["DB_HOST"], user="postgres", sslmode="disable"
) as db:
    db.cursor().execute(
        "create table prices (article int primary key, price int not null)"
    )
