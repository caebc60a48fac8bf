# Hunts in Raft KV with squall's own action. In another repository, `uses` is OWNER/squall@REF.
name: hunt
on:
  schedule:
    - cron: "47 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  hunt:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2]
    steps:
      - uses: actions/checkout@v4
      - uses: ./
        with:
          command: hunt
          name: raftkv
          file: raftkv
          shard: ${{ matrix.shard }}/2
          args: --time-limit 30min

  report:
    needs: hunt
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: ./
        with:
          command: merge
          name: raftkv
