module client

go 1.27

require squall v0.0.0

replace squall => ./squall
