name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      # One part that fails must not hide what the others find.
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    env:
      SQUALL_STORE: store
      # How long to look for the smallest run that still fails.
      SQUALL_SHRINK: 20m
    steps:
      - uses: actions/checkout@v4
      - uses: dtolnay/rust-toolchain@1.100.1
      - uses: ./.github/actions/prepare
      - run: sudo apt-get update -q && sudo apt-get install -y -q --no-install-recommends etcd-server
      # The nights before, for trends: the newest store of this part.
      - uses: actions/cache/restore@v4
        with:
          path: store
          key: nightly-${{ matrix.shard }}-${{ github.run_id }}
          restore-keys: nightly-${{ matrix.shard }}-
      - run: bash .ci/nightly ${{ matrix.shard }}/4
      # Also after a night that found something, or its anomalies would be new for ever.
      - uses: actions/cache/save@v4
        if: always()
        with:
          path: store
          key: nightly-${{ matrix.shard }}-${{ github.run_id }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failures-${{ matrix.shard }}
          path: failures
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: pages-${{ matrix.shard }}
          path: |
            store/latest/index.html
            store/latest/junit.xml
            store/latest/results.json

  # The tests that take too long for every change, or need lucky timing. Each job stays far below GitHub's six hours.
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        tests:
          - clusters --shard 1/4
          - clusters --shard 2/4
          - clusters --shard 3/4
          - clusters --shard 4/4
          - examples --shard 1/2
          - examples --shard 2/2
          - systems --shard 1/2
          - systems --shard 2/2
          - generated
          - applications
          - exhaustive fuzz
          - simulation disk formats reporters
          - packages
          - workflows
          - engines
          - arm
    env:
      # These parts build images with buildah, start sshd, or make machines for jobs.
      AS_ROOT: ${{ startsWith(matrix.tests, 'clusters') || matrix.tests == 'packages' || matrix.tests == 'workflows' || matrix.tests == 'engines' }}
    steps:
      - uses: actions/checkout@v4
      - uses: dtolnay/rust-toolchain@1.100.1
      - uses: ./.github/actions/prepare
        with:
          key: ${{ strategy.job-index }}
      - uses: mamba-org/setup-micromamba@v2
      # A login shell has micromamba on its PATH.
      - if: env.AS_ROOT != 'true'
        run: .ci/nightly-tests ${{ matrix.tests }}
        shell: bash -el {0}
      - if: env.AS_ROOT == 'true'
        run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/nightly-tests ${{ matrix.tests }}
        shell: bash -el {0}
      # The artifacts and the cache are read without sudo.
      - if: always()
        run: sudo chown -R "$USER" . ~/.cargo
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: results-${{ strategy.job-index }}
          path: target/nightly/results
      - uses: actions/upload-artifact@v4
        if: failure() && contains(matrix.tests, 'fuzz')
        with:
          name: failures-fuzz
          path: fuzz/artifacts

  # One table for all jobs. It fails unless every test has passed, so also if a job was lost.
  table:
    needs: tests
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: results-*
          path: target/nightly/results
      - run: .ci/nightly-tests --table >>"$GITHUB_STEP_SUMMARY"

  # Your own hosts over SSH, with virtual machines in their place: clocks, queues and firewalls of their own.
  real-hosts:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: dtolnay/rust-toolchain@1.100.1
      - uses: ./.github/actions/prepare
      - run: sudo apt-get update -q && sudo apt-get install -y -q --no-install-recommends libssl-dev pkg-config
      - run: bash .ci/real-hosts
      # The script becomes root, but the artifact and the cache are read without sudo.
      - if: always()
        run: sudo chown -R "$USER" .
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failures-real-hosts
          path: |
            target/real-hosts/store
            target/real-hosts/console-*
