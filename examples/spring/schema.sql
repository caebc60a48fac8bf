CREATE TABLE IF NOT EXISTS entries (transfer bigint, account int, amount int);
