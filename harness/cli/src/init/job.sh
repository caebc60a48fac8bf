#!/bin/sh
# One hunt on Slurm: an array of workers, and then a merge that gives the verdict. Run `sh squall-job.sh` in the project's
# folder, which every node must see under the same path, with squall in PATH. Arguments such as --partition go to sbatch.
set -eu

# EDIT these. A worker explains findings after its search, so Slurm must allow it about twice the time limit.
workers=8
processors=2
time_limit=30min
slurm_minutes=60

# Each hunt needs a place of its own, so each gets a new folder.
mkdir -p store/slurm
hunt=$(mktemp -d "store/slurm/$(date -u +%Y%m%d-%H%M%S)-XXXX")
set -- --parsable --requeue --open-mode=append --cpus-per-task="$processors" --time="$slurm_minutes" "$@"

array=$(sbatch "$@" --job-name=squall --array="1-$workers" --output="$hunt/worker-%a.log" --wrap="exec squall hunt \
  'squall.yaml' --share $hunt/place --shard job/$workers --keep-going --time-limit $time_limit --parallel $processors \
  --store $hunt/worker-\$SLURM_ARRAY_TASK_ID")
# A worker with a finding exits with 1, so the merge follows any end. It waits until a killed worker counts as lost.
merge=$(sbatch "$@" --job-name=squall-merge --dependency="afterany:${array%;*}" --output="$hunt/merge.log" \
  --wrap="exec squall hunt --merge $hunt/place --wait 10min --store $hunt/merged")

echo "workers: job ${array%;*}"
echo "merge:   job ${merge%;*}, whose exit code is the verdict; it writes $hunt/merge.log"
echo "the page, at any time: squall hunt --merge $hunt/place"
