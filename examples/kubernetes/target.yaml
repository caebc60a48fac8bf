# Kubernetes' control plane as kubeadm stacks it: each node has an etcd member, and an API server that talks only to that.
name: kubernetes
options:
  bin: "{dir}/env/bin"           # the folder of the programs
  controllers: none              # all: also a controller manager, a scheduler and a fake kubelet on each node
  reads: latest                  # latest, or any: a list with resourceVersion=0, as an informer starts with
requires: [etcd, openssl, curl, python3]
install: |
  apt-get install etcd-server openssl curl python3
  micromamba create -y -p '{dir}/env' -c conda-forge kubernetes-server=1.34.3
  # Only for the option `controllers`. It needs Go 1.26, and takes five minutes.
  CGO_ENABLED=0 GOBIN='{dir}/env/bin' go install -trimpath sigs.k8s.io/kwok/cmd/kwok@v0.8.0
version: "'{option.bin}/kube-apiserver' --version"
ports: {client: 6443, etcd: 2379, peer: 2380}
lists: {members: {each: "{name}=http://{address}:{port.peer}", join: ","}}
promises: linearizable
supports: [read, write, cas, watch.change, watch.watch, own]

shared:
  accounts: {command: [openssl, ecparam, -name, prime256v1, -genkey, -noout, -out, accounts.pem], copy: [accounts.pem]}
setup:
  files:
    users.csv: "admin,admin,admin,system:masters\n"
    kubeconfig: |
      clusters: [{name: local, cluster: {server: "https://{address}:{port.client}", insecure-skip-tls-verify: true}}]
      users: [{name: admin, user: {token: admin}}]
      contexts: [{name: local, context: {cluster: local, user: admin}}]
      current-context: local

programs:
  - name: etcd
    command: [etcd, "--name={name}", --data-dir=etcd, "--initial-cluster={members}",
      "--listen-peer-urls=http://{address}:{port.peer}", "--initial-advertise-peer-urls=http://{address}:{port.peer}",
      "--listen-client-urls=http://127.0.0.1:{port.etcd}", "--advertise-client-urls=http://127.0.0.1:{port.etcd}"]
  - name: apiserver
    command: ["{option.bin}/kube-apiserver", "--etcd-servers=http://127.0.0.1:{port.etcd}", "--advertise-address={address}",
      --cert-dir=certs, --token-auth-file=users.csv, --authorization-mode=RBAC, --service-cluster-ip-range=10.96.0.0/24,
      --service-account-issuer=https://kubernetes.default, --service-account-key-file=accounts.pem,
      --service-account-signing-key-file=accounts.pem]
  - name: controller-manager
    on: "{option.controllers}"
    command: ["{option.bin}/kube-controller-manager", --kubeconfig=kubeconfig, --secure-port=0, --v=2,
      --service-account-private-key-file=accounts.pem]
  - name: scheduler
    on: "{option.controllers}"
    command: ["{option.bin}/kube-scheduler", --kubeconfig=kubeconfig, --secure-port=0]
  - name: kwok
    on: "{option.controllers}"
    command: ["{option.bin}/kwok", --kubeconfig=kubeconfig, "--config={dir}/stages.yml", "--manage-single-node={name}",
      --node-lease-duration-seconds=12]

ready: {command: [curl, -skf, "https://{address}:{port.client}/readyz"]}
trouble: ["panic: ", "fatal error: "]

client: {command: [python3, client.py]}

vary: {ready_limit: 60s, recovery_limit: 120s}
