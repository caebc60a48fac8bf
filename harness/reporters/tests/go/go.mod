module store

go 1.20
