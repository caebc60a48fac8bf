#!/bin/sh
# Cassandra 5.0 needs the security manager, which Java 24 has removed. So the distribution's Java goes before one on the PATH.
PATH=/usr/lib/jvm/default-java/bin:$PATH
exec java "$@"
