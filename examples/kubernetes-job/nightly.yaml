# A campaign on the provider `local` in parts: each pod of the Indexed Job runs its own, and all write into one store.
# A simulated hunt needs none of these privileges; `squall init --job kubernetes` writes its Jobs.
# Build an image with the static binary as /usr/local/bin/squall, and a ConfigMap from your campaign:
#   kubectl create configmap squall-campaign --from-file=nightly.yaml
# Nodes live in user namespaces inside of the pod. What a cluster's policy does not allow, `squall doctor` names in
# the log of the first container.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: squall-store
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 20Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: squall-nightly
spec:
  completionMode: Indexed
  completions: 4
  # Contention fakes elections: one pod a machine, see the anti-affinity below.
  parallelism: 4
  # A verdict is no reason to try again, and a part that was cut short is gone on with by --resume.
  # The limit is for each part, so that one that fails does not end the others.
  backoffLimitPerIndex: 0
  template:
    metadata:
      labels: {app: squall-nightly}
    spec:
      restartPolicy: Never
      # The pod's root is nobody on the machine; `procMount: Unmasked` below needs it.
      hostUsers: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: squall-nightly}
      initContainers:
        - name: doctor
          image: squall:latest
          command: [squall, doctor]
          securityContext: &allowed
            # Where part of /proc is masked, the kernel lets no node mount its own.
            procMount: Unmasked
            seccompProfile: {type: Unconfined}
            appArmorProfile: {type: Unconfined}
            capabilities: {add: [SYS_ADMIN, NET_ADMIN, SYS_PTRACE]}
      containers:
        - name: squall
          image: squall:latest
          command: [squall, run, /campaign/nightly.yaml, --shard, job/4, --store, /store]
          securityContext: *allowed
          resources:
            requests: {cpu: "4", memory: 4Gi}
          volumeMounts:
            - {name: store, mountPath: /store}
            - {name: campaign, mountPath: /campaign, readOnly: true}
      volumes:
        - name: store
          persistentVolumeClaim: {claimName: squall-store}
        - name: campaign
          configMap: {name: squall-campaign}
