#!/bin/sh
# Runs once in the project's folder, and prints a line NAME=VALUE for each variable that commands need.
here=${0%/*}

has() { command -v "$1" >/dev/null; }

prepare_go() {
  # Go splits its flags at spaces.
  case $here in *[[:space:]\'\"]*) return ;; esac
  # Running the wrapper also shows that this file system allows it.
  chmod +x "$here/go/exec.sh" && "$here/go/exec.sh" perl -MTime::HiRes -e 1 2>/dev/null || return
  # The user's own -exec comes later, and wins.
  printf '%s\n' "GOFLAGS=-exec=$here/go/exec.sh ${GOFLAGS:-}"
}

if has go && has perl; then prepare_go; fi
exit 0
