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

prepare_cargo() {
  # Cargo splits a runner at spaces.
  case $here in *[[:space:]]*) return ;; esac
  # The variable would replace a runner of the user's.
  folder=$PWD
  while [ -n "$folder" ]; do
    set -- "$@" "$folder"/.cargo/config*
    folder=${folder%/*}
  done
  set -- "$@" ./*/.cargo/config* ./*/*/.cargo/config* ./*/*/*/.cargo/config* "${CARGO_HOME:-$HOME/.cargo}"/config*
  ! grep -qs '^[^#]*runner *=' "$@" || return
  chmod +x "$here/cargo/run.sh" && "$here/cargo/run.sh" true 2>/dev/null || return
  for target in X86_64_UNKNOWN_LINUX_GNU X86_64_UNKNOWN_LINUX_MUSL AARCH64_UNKNOWN_LINUX_GNU AARCH64_UNKNOWN_LINUX_MUSL; do
    name=CARGO_TARGET_${target}_RUNNER
    printenv "$name" >/dev/null || printf '%s\n' "$name=$here/cargo/run.sh"
  done
}

# FOLDER PATH…: links those paths into the folder that exist and are not there yet.
link_into() {
  folder=$1
  shift
  for path; do
    shift
    if [ -e "$path" ] && [ ! -e "$folder/${path##*/}" ]; then set -- "$@" "$path"; fi
  done
  [ $# = 0 ] || ln -s "$@" "$folder"
}

prepare_maven() {
  # Java takes the home from the user database, and `mvn` splits the option that replaces it at spaces. No link may lie in
  # HOME, which is stored with the run.
  case $SQUALL_USER_HOME in
    *[[:space:]]*) home=$here/maven && link_into "$home" "$SQUALL_USER_HOME/.m2" ;;
    *) home=$SQUALL_USER_HOME ;;
  esac
  # Every version of `mvn` reads this file, while MAVEN_ARGS needs 3.9.
  [ -e "$HOME/.mavenrc" ] || printf '%s\n' ". '$here/maven/mavenrc.sh'" >"$HOME/.mavenrc"
  printf '%s\n' "SQUALL_MAVEN_RC=$SQUALL_USER_HOME/.mavenrc" "SQUALL_MAVEN_HOME=$home" \
    "MAVEN_USER_HOME=${MAVEN_USER_HOME:-$home/.m2}"
}

prepare_gradle() {
  theirs=${GRADLE_USER_HOME:-$SQUALL_USER_HOME/.gradle}
  case $theirs in /*) ;; *) theirs=$PWD/$theirs ;; esac
  ours=$here/gradle/home
  mkdir -p "$ours/init.d" "$ours/daemon" || return
  link_into "$ours" "$theirs"/*
  link_into "$ours/init.d" "$theirs"/init.d/* "$here/gradle/squall.gradle"
  # A daemon would run the tests outside the command's processes, and the configuration cache would skip the init script.
  options="-Dorg.gradle.daemon=false -Dorg.gradle.configuration-cache=false -Dorg.gradle.unsafe.configuration-cache=false"
  printf '%s\n' "GRADLE_USER_HOME=$ours" "GRADLE_OPTS=$options ${GRADLE_OPTS:-}"
}

if has go && has perl; then prepare_go; fi
# squall passes this variable on if a command names Cargo, or the project has its files.
if has cargo && [ -n "${CARGO_HOME:-}" ]; then prepare_cargo; fi
: "${SQUALL_USER_HOME:=$HOME}"
if [ "${SQUALL_USER_HOME%/}" != "${HOME%/}" ] && [ -d "$SQUALL_USER_HOME/.m2" ]; then prepare_maven; fi
if has gradle || [ -e gradlew ] || [ -d "${GRADLE_USER_HOME:-$SQUALL_USER_HOME/.gradle}" ]; then prepare_gradle; fi
exit 0
