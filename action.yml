name: squall
description: Runs a squall campaign or hunt, keeps its results between nights, and uploads the report.
branding: {icon: cloud-lightning, color: gray-dark}

inputs:
  command:
    description: "`run` a campaign, `hunt` for bugs, or `merge` the shards of a hunt."
    default: run
  file:
    description: A campaign, a description or the name of a target.
    default: ""
  args:
    description: More arguments for squall. Quotes group words; no shell reads them.
    default: ""
  shard:
    description: M/N, to run one of N parts.
    default: ""
  name:
    description: Names the cache and the artifact. Each use needs its own, except for the shards and the merge of one hunt.
    default: default
  binary:
    description: An installed squall, as a path or a name. Without it, the version of this action is downloaded or built.
    default: ""
  working-directory:
    description: Where squall runs.
    default: .
  token:
    description: The token that downloads the release.
    default: ${{ github.token }}

outputs:
  exit-code:
    description: squall's exit code.
    value: ${{ steps.run.outputs.exit-code }}
  report:
    description: The folder with index.html and junit.xml; empty if nothing ran.
    value: ${{ steps.collect.outputs.report }}
  binary:
    description: The path of squall.
    value: ${{ steps.plan.outputs.binary }}

# Inputs reach the script only through `env`, so that their text is never read as code.
runs:
  using: composite
  steps:
    - id: plan
      name: Check the inputs and find squall
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        INPUT_COMMAND: ${{ inputs.command }}
        INPUT_SHARD: ${{ inputs.shard }}
        INPUT_NAME: ${{ inputs.name }}
        INPUT_BINARY: ${{ inputs.binary }}
        ACTION_REPOSITORY: ${{ github.action_repository }}
        ACTION_REF: ${{ github.action_ref }}
        GH_TOKEN: ${{ inputs.token }}
      run: bash "$GITHUB_ACTION_PATH/.ci/action" plan

    - name: Restore the build of squall
      if: steps.plan.outputs.build-key
      uses: actions/cache/restore@v4
      with:
        path: ${{ steps.plan.outputs.binary }}
        key: ${{ steps.plan.outputs.build-key }}

    - id: build
      name: Build squall
      if: steps.plan.outputs.build-key
      shell: bash
      env:
        BINARY: ${{ steps.plan.outputs.binary }}
      run: bash "$GITHUB_ACTION_PATH/.ci/action" build

    - name: Keep the build of squall
      if: steps.build.outputs.built
      uses: actions/cache/save@v4
      with:
        path: ${{ steps.plan.outputs.binary }}
        key: ${{ steps.plan.outputs.build-key }}

    - name: Restore the earlier nights
      uses: actions/cache/restore@v4
      with:
        path: ${{ steps.plan.outputs.folder }}/kept
        key: ${{ steps.plan.outputs.key }}
        restore-keys: |
          ${{ steps.plan.outputs.preferred-keys }}
          ${{ steps.plan.outputs.own-keys }}

    - name: Download the shards
      if: steps.plan.outputs.shard-artifacts
      uses: actions/download-artifact@v4
      with:
        pattern: ${{ steps.plan.outputs.shard-artifacts }}
        path: ${{ steps.plan.outputs.folder }}/shards

    - id: run
      name: Run squall
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        INPUT_COMMAND: ${{ inputs.command }}
        INPUT_FILE: ${{ inputs.file }}
        INPUT_ARGS: ${{ inputs.args }}
        INPUT_SHARD: ${{ inputs.shard }}
        BINARY: ${{ steps.plan.outputs.binary }}
        FOLDER: ${{ steps.plan.outputs.folder }}
      # Without `exec`, the signals of a cancelled job would not reach the script.
      run: exec bash "$GITHUB_ACTION_PATH/.ci/action" run

    - id: collect
      name: Collect the results
      if: always() && steps.plan.outputs.folder
      shell: bash
      env:
        FOLDER: ${{ steps.plan.outputs.folder }}
      run: bash "$GITHUB_ACTION_PATH/.ci/action" collect

    # Also after a failure: the next night must know what this one found.
    - name: Keep this night
      if: always() && steps.collect.outputs.report
      uses: actions/cache/save@v4
      with:
        path: ${{ steps.plan.outputs.folder }}/kept
        key: ${{ steps.plan.outputs.key }}

    - name: Upload the report
      if: always() && steps.collect.outputs.report
      uses: actions/upload-artifact@v4
      with:
        name: ${{ steps.plan.outputs.artifact }}
        path: ${{ steps.collect.outputs.report }}
