#!/bin/sh
# The runner of Cargo's binaries. It lets Rust's test harness show what passing cases have printed, such as the panic of a thread.
program=$1
shift
for argument; do
  # The harness refuses a flag that is given twice.
  [ "$argument" != --show-output ] || exec "$program" "$@"
done
# Only tests and benchmarks have a hash in their names, and only the standard harness has this line of help.
case ${program##*/} in
  *-????????????????) ! grep -qaF 'Show captured stdout of successful tests' -- "$program" || set -- --show-output "$@" ;;
esac
exec "$program" "$@"
