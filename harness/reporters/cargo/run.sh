#!/bin/sh
# The runner of Cargo's binaries. It lets Rust's test harness name its cases, and show what the passing ones have printed, such
# as the panic of a thread.
program=$1
shift
# Only tests and benchmarks have a hash in their names, and only the standard harness has this line of help.
case ${program##*/} in
  *-????????????????) grep -qaF 'Show captured stdout of successful tests' -- "$program" || exec "$program" "$@" ;;
  *) exec "$program" "$@" ;;
esac
for argument; do
  shift
  # The harness refuses a flag that is given twice.
  case $argument in --show-output | --quiet | -q) ;; *) set -- "$@" "$argument" ;; esac
done
exec "$program" --show-output "$@"
