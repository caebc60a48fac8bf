# The index of `.ci`: `just --list` shows it. Each recipe is one command, so `just` itself is optional.

set positional-arguments

[private]
default:
    @just --list --unsorted

# The tests that every change must pass, or those whose names contain a word
test *filter:
    cargo test --workspace --no-fail-fast -- "$@"

# Tests, lints and the README's commands, on a new machine
gate *args:
    .ci/run "$@"

# Format, lints, types and the released Rust API
lint *args:
    .ci/lint "$@"

# Generated systems with known answers: SQUALL --seeds 1-100
generated *args:
    .ci/generated "$@"

# The tests that take too long for the gate: [PART…]
nightly-tests *args:
    .ci/nightly-tests "$@"

# One part of the nightly campaign: [M/N] [CAMPAIGN]
nightly *args:
    .ci/nightly "$@"

# Every campaign of the examples, from an empty folder: [NAME…]
examples *args:
    .ci/examples "$@"

# The steps of GitHub's workflows, for two nights, as root: WORKFLOW…
workflows *args:
    .ci/workflows "$@"

# Hunts in containers, with a bucket, on Slurm or on Kubernetes, as root: TEST BINARY
engines *args:
    python3 .ci/engines "$@"

# The fuzz targets: [SECONDS [TARGET…]]
fuzz *args:
    .ci/fuzz "$@"

# CPython's and Go's tests, on Linux and in the simulation
outside-suites *args:
    .ci/outside-suites "$@"

# The disk model against ext4 and XFS
disk-model *args:
    .ci/nightly-tests disk "$@"

# The provider `ssh`, on emulated machines
real-hosts *args:
    .ci/real-hosts "$@"

# The tests on emulated ARM machines: [PART…]
arm-tests *args:
    .ci/arm-tests "$@"

# Any command on such a machine: COMMAND…
arm-machine *args:
    .ci/arm-machine "$@"

# The example of the library, built outside the repository
own-binary *args:
    .ci/own-binary "$@"

# Figures: how long hunts take to find fixed bugs
known-bugs *args:
    .ci/known-bugs "$@"

# Figures: the stories of bugs with known causes: SQUALL FOLDER
stories *args:
    .ci/stories "$@"

# Figures: what the examples cost in the simulation
simulated-examples *args:
    .ci/simulated-examples "$@"

# Figures: how soon a report opens: PAGE
page-figures *args:
    .ci/page-figures "$@"

# Install the systems of examples: NAME…
systems *args:
    .ci/systems "$@"

# Build a version of etcd: VERSION
etcd *args:
    .ci/etcd "$@"

# Build the packages of a release: [FOLDER]
release *args:
    .ci/release "$@"

# Build only the container image: BINARY OUT
image *args:
    .ci/image "$@"

# Try those packages as an ordinary user: FOLDER [WAY…]
installed *args:
    .ci/installed "$@"

# Try each family of faults with a wheel: WHEEL
each-fault *args:
    .ci/each-fault "$@"
