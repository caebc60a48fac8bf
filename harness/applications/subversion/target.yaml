# Commits to svnserve. Its storage FSFS flushes each commit by default.
name: subversion
package: subversion
version: [svnserve, --version, --quiet]
roles:
  server:
    ports: {client: 3690}
    setup:
      command: |
        svnadmin create project &&
        printf '[general]\nanon-access = write\n' > project/conf/svnserve.conf
    command: [svnserve, --daemon, --foreground, --root, "{data}", --listen-host, "{address}", --listen-port, "{port.client}"]
    ready: {port: client}
  developer: {}
test:
  on: developer
  env: {REMOTE: "svn://{server.address}:{server.port.client}/project"}
  # A commit checks nothing itself.
  violations: none
  workload:
    commit: |
      set -e
      echo >> attempts
      number=$(wc -l < attempts)
      echo "change $number" > new
      timeout 5 svnmucc --non-interactive -m "Change $number" put new "$REMOTE/$number"
      echo "$number" >> acknowledged
  finally:
    every commit is exported unchanged: |
      set -e
      rm -rf export
      svn export -q --non-interactive "$REMOTE" export
      for number in $(cat acknowledged; ls export); do
        [ "$(cat "export/$number")" = "change $number" ] || { echo "lost or changed: $number"; exit 1; }
      done
