name: ci
on:
  push:
    branches: [main]
  pull_request:

jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      # Pinned, because each new Clippy adds warnings and warnings fail the build.
      - uses: dtolnay/rust-toolchain@1.100.1
        with:
          components: rustfmt, clippy
          targets: aarch64-unknown-linux-gnu
      - uses: ./.github/actions/prepare
      # The ARM runner has no Chrome, and Ubuntu's Chromium is a snap, which cannot read the tests' pages.
      - if: runner.arch == 'ARM64'
        run: |
          npx --yes playwright install --with-deps --no-shell chromium
          sudo ln -s ~/.cache/ms-playwright/chromium-*/chrome-linux*/chrome /usr/local/bin/chromium
      # Some tests need root; they switch to an ordinary user themselves.
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" bash .ci/run
      - if: always()
        run: sudo chown -R "$USER" target ~/.cargo
