#!/bin/sh
# The -exec program of `go test` and `go run`. Only test binaries are watched.
program=$1
# Go would use this program for another platform if there were no -exec.
if [ -n "${GOOS:-}${GOARCH:-}" ] && emulator=$(command -v "go_$(go env GOOS)_$(go env GOARCH)_exec"); then
  set -- "$emulator" "$@"
fi
case ${SQUALL_CASES:+$program $*} in
  *.test\ *\ -test.*) PERL_BADLANG=0 exec perl "${0%/*}/marks.pl" "$@" ;;
  *) exec "$@" ;;
esac
