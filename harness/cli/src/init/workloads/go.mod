module workload

go 1.19

require squall v0.0.0

replace squall => ../../../../go
