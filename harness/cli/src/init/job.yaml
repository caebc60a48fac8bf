# One hunt on Kubernetes: workers that meet in a bucket, and a merge that gives the verdict. Neither needs a privilege.
# Edit the lines marked EDIT, and store the bucket's keys once (with AWS_ENDPOINT_URL for a server other than Amazon's):
#   kubectl create secret generic squall-bucket --from-literal AWS_REGION=… \
#     --from-literal AWS_ACCESS_KEY_ID=… --from-literal AWS_SECRET_ACCESS_KEY=…
# Each hunt needs a place of its own, so Kubernetes refuses this file until the hunt has a name:
#   hunt=$(date -u +%Y%m%d-%H%M%S)
#   sed "s/HUNT_NAME/$hunt/" squall-job.yaml | kubectl create -f -
#   kubectl logs -f job/squall-$hunt-merge
# For the page, at any time, run `squall hunt --merge s3://my-bucket/squall/$hunt` in the project's folder.
apiVersion: v1
kind: List
items:
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: squall-HUNT_NAME}
    spec:
      completionMode: Indexed
      completions: &workers 8 # EDIT together with job/8 below
      parallelism: *workers
      ttlSecondsAfterFinished: &week 604800
      # A pod that was evicted or killed runs again. A verdict or bad input ends only its own worker.
      backoffLimitPerIndex: 3
      podFailurePolicy:
        rules:
          - &evicted {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
          - {action: FailIndex, onExitCodes: &final {operator: In, values: [1, 2, 254]}}
      template:
        spec:
          <<: &pod
            restartPolicy: Never
            automountServiceAccountToken: false
            securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
            volumes: [{name: store, emptyDir: {}}]
          containers:
            - <<: &container
                name: squall
                image: my-registry/my-project:1 # EDIT: has squall, and the project in its working directory
                env: [{name: PLACE, value: "s3://my-bucket/squall/HUNT_NAME"}] # EDIT the bucket
                envFrom: [{secretRef: {name: squall-bucket}}]
                resources: {limits: {cpu: "2", memory: 4Gi}} # one simulation runs on each processor
                securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
                volumeMounts: [{name: store, mountPath: /store}]
              command: [squall, hunt, "squall.yaml", --share, $(PLACE), --shard, job/8, --keep-going, --time-limit, 30min, --store, /store]

  - apiVersion: batch/v1
    kind: Job
    metadata: {name: squall-HUNT_NAME-merge}
    spec:
      ttlSecondsAfterFinished: *week
      backoffLimit: 3
      podFailurePolicy:
        rules:
          - *evicted
          - {action: FailJob, onExitCodes: *final}
      template:
        spec:
          <<: *pod
          containers:
            - <<: *container
              # The wait ends with the last worker. It must outlast their time limit and their wait for a node.
              command: [squall, hunt, --merge, $(PLACE), --wait, 2h, --store, /store]
