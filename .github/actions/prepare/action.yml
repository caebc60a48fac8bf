name: prepare
description: Prepares a runner to build and test squall, after the checkout.

inputs:
  key:
    description: Keeps apart the caches of the jobs of one matrix.
    default: ""

runs:
  using: composite
  steps:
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
