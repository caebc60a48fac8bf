# Pushes to Git's daemon. Each goes to a new branch, because a crash can leave the lock file of its branch behind.
name: git
package: git
version: [/usr/bin/git, --version]
roles:
  server:
    ports: {client: 9418}
    setup:
      files:
        # Even with core.fsync=all, Git does not flush the rename that creates a branch. It ignores this hook's exit code.
        flush: |
          #!/bin/sh
          [ "$1" != committed ] || sync refs/heads || kill "$PPID"
      command: |
        /usr/bin/git init -q --bare -b main project.git &&
        /usr/bin/git -C project.git config core.fsync all &&
        /usr/bin/git -C project.git config core.fsyncMethod fsync &&
        /usr/bin/git -C project.git config receive.fsckObjects true &&
        install flush project.git/hooks/reference-transaction
    command: [/usr/lib/git-core/git-daemon, --reuseaddr, "--listen={address}", "--port={port.client}",
              "--base-path={data}", --export-all, --enable=receive-pack, --timeout=30, --init-timeout=10]
    ready: {command: [/usr/bin/git, ls-remote, "git://{address}:{port.client}/project.git", HEAD]}
  developer: {}
test:
  on: developer
  env:
    REMOTE: "git://{server.address}:{server.port.client}/project.git"
    GIT_AUTHOR_NAME: Ada
    GIT_AUTHOR_EMAIL: ada@example.org
    GIT_COMMITTER_NAME: Ada
    GIT_COMMITTER_EMAIL: ada@example.org
  # A push checks nothing itself.
  violations: none
  setup: git init -q -b main work
  workload:
    push: |
      set -e
      echo >> attempts
      number=$(wc -l < attempts)
      cd work
      echo "change $number" >> changes
      git add changes
      git commit -q -m "Change $number"
      timeout 5 git push -q "$REMOTE" "HEAD:refs/heads/change-$number"
      echo "$(git rev-parse HEAD) refs/heads/change-$number" >> ../acknowledged
  finally:
    every push is in a sound clone: |
      set -e
      rm -rf clone
      git clone -q --mirror "$REMOTE" clone
      git -C clone fsck --strict
      git -C clone for-each-ref --format='%(objectname) %(refname)' > stored
      lost=$(grep -vxFf stored acknowledged || true)
      [ -z "$lost" ] || { echo "lost or changed: $lost" >&2; exit 1; }
