#!/bin/sh
# Compiles the service and the workload, and archives the classes that the service loads, so that it starts sooner.
set -eu
cd "$(dirname "$0")"

mvn --quiet --batch-mode dependency:copy-dependencies -DoutputDirectory=lib
javac -d bin/workload Transfers.java
javac -d bin/bank -cp 'lib/*' Bank.java Accounts.java
# An archive needs the same jars in the same order, and `lib/*` has another order in a simulation.
{ echo 'Class-Path: '; printf '  ../%s\n' lib/*.jar; } >bin/manifest
jar --create --file bin/bank.jar --manifest bin/manifest --main-class Bank -C bin/bank . schema.sql
# This start ends before it would listen or connect.
java -XX:ArchiveClassesAtExit=bin/bank.jsa -Xlog:cds=error -XX:TieredStopAtLevel=1 -XX:+UseSerialGC \
  -Dspring.context.exit=onRefresh -jar "$PWD/bin/bank.jar" \
  --spring.datasource.url=jdbc:postgresql:unused --spring.sql.init.mode=never --spring.main.banner-mode=off \
  --logging.level.root=error
