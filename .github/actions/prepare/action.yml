name: prepare
description: Prepares a runner to build and test squall, after the checkout.

inputs:
  key:
    description: Keeps apart the caches of the jobs of one matrix.
    default: ""

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: actions/setup-node@v6
      with:
        node-version: "26"
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    - uses: Swatinem/rust-cache@v2
      with:
        key: ${{ inputs.key }}
    # rust-cache keeps the folders below `target` without their files, and scripts would take those for installed tools.
    - name: Remove from target what is not Cargo's
      shell: bash
      run: |
        [ ! -d target ] || find target -mindepth 1 -maxdepth 1 \
          ! -name debug ! -name release ! -name '*-linux-gnu' ! -name CACHEDIR.TAG -exec rm -rf {} +
    # Ubuntu 24.04 restricts user namespaces for programs without a profile; `squall doctor` names gentler ways.
    - shell: bash
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
