"""A Kubernetes cluster: a real control plane, and one node with a real kubelet and containerd.

A kubelet sets sysctls and arranges cgroups. So the node is a user namespace whose root is nobody on the machine, and its
pods get no cgroups and thus no limits.
"""

import json
import os
import secrets
from pathlib import Path

import packages
from lab import (
    Done,
    Json,
    Lab,
    Word,
    first_line,
    protect_cgroups,
    run,
    succeeds,
    wait_for,
    write_json,
)

CONTROL, NODE, PODS = "10.200.0.1", "10.200.0.2", "10.244.0.0/24"
# The user of the machine who is root on the node.
NODE_ROOT = 3_000_000
SOCKET = "/run/containerd/containerd.sock"
SANDBOX_IMAGE = "localhost/sandbox:1"
CONTAINERD = """
version = 2
root = "{folder}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{sandbox}"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{folder}/cni"}}
"""


def install() -> None:
    packages.debian("runc:runc", "containerd:containerd", "containernetworking-plugins")
    packages.debian("etcd:etcd-server", "openssl:openssl")
    parts = {"kube-apiserver": "server", "kubelet": "node", "kubectl": "client"}
    packages.conda(**{name: f"kubernetes-{part}=1.34" for name, part in parts.items()})


class Cluster:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.folder = lab.directory("control")
        self.kubeconfig = self.folder / "kubeconfig"
        self.version = f"{first_line('kubelet', '--version')}, {first_line('containerd', '--version')}"
        protect_cgroups()
        self.create_node()
        self.start_control_plane()
        self.start_node()

    def kubectl(
        self, *words: Word, codes: tuple[int, ...] | None = (0,), stdin: str = ""
    ) -> Done:
        own = (f"--kubeconfig={self.kubeconfig}", f"--cache-dir={self.folder}/cache")
        env = {"PATH": os.environ["PATH"], "HOME": str(self.folder)}
        return run("kubectl", *own, *words, codes=codes, stdin=stdin, env=env)

    def get(self, *words: str) -> Json:
        return json.loads(self.kubectl("get", *words, "--output=json").stdout)

    def load_images(self, archive: Path) -> None:
        ctr = ("ctr", "--address", SOCKET, "--namespace=k8s.io")
        run(*self.on_node, *ctr, "images", "import", archive, env=self.lab.env)

    def create_node(self) -> None:
        spaces = ("--user", "--mount", "--net", "--uts", "--ipc", "--cgroup")
        holder = self.lab.start("node", "unshare", *spaces, "sleep", "infinity")
        process = Path(f"/proc/{holder.pid}")
        wait_for("the node", lambda: (process / "comm").read_text() == "sleep\n")
        for table in ("uid_map", "gid_map"):
            (process / table).write_text(f"0 {NODE_ROOT} 65536")
        self.on_node = ("nsenter", f"--target={holder.pid}", *spaces)
        run(
            "ip",
            "link",
            "add",
            "node",
            "type",
            "veth",
            "peer",
            "eth0",
            "netns",
            str(holder.pid),
        )
        run("ip", "address", "add", f"{CONTROL}/24", "dev", "node")
        run("ip", "link", "set", "node", "up")
        run("ip", "route", "add", PODS, "via", NODE)
        script = f"""
            ip link set lo up; ip address add {NODE}/24 dev eth0; ip link set eth0 up
            for folder in /run /var/lib /var/log; do mount -t tmpfs tmpfs $folder; done
            mount --make-rshared /
        """
        run(*self.on_node, "sh", "-ec", script, env=self.lab.env)

    def start_control_plane(self) -> None:
        folder, token = self.folder, secrets.token_hex(16)
        (folder / "tokens").write_text(f"{token},admin,admin,system:masters\n")
        key = folder / "accounts.key"
        run("openssl", "genrsa", "-out", key, "2048")
        etcd = "http://127.0.0.1:2379"
        self.lab.start(
            "etcd",
            *(
                "etcd",
                f"--data-dir={folder}/etcd",
                "--listen-peer-urls=http://127.0.0.1:2380",
            ),
            *(f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}"),
        )
        self.lab.start(
            "kube-apiserver",
            *("kube-apiserver", f"--etcd-servers={etcd}", f"--cert-dir={folder}"),
            *(f"--bind-address={CONTROL}", f"--advertise-address={CONTROL}"),
            *(f"--token-auth-file={folder}/tokens", "--authorization-mode=RBAC"),
            *(
                f"--service-account-key-file={key}",
                f"--service-account-signing-key-file={key}",
            ),
            *(
                "--service-account-issuer=squall",
                "--service-cluster-ip-range=10.96.0.0/24",
            ),
            "--kubelet-preferred-address-types=InternalIP",
        )
        server = {
            "server": f"https://{CONTROL}:6443",
            "certificate-authority": f"{folder}/apiserver.crt",
        }
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [
                {"name": "test", "context": {"cluster": "test", "user": "test"}}
            ],
            "current-context": "test",
        }
        write_json(self.kubeconfig, config)
        ready = ("get", "--raw=/readyz")
        wait_for(
            "the API server", lambda: self.kubectl(*ready, codes=None).stdout == "ok"
        )
        common = (
            f"--kubeconfig={self.kubeconfig}",
            "--secure-port=0",
            "--leader-elect=false",
        )
        controllers = (
            "--controllers=job,garbagecollector,podgc,serviceaccount,nodelifecycle"
        )
        self.lab.start(
            "kube-controller-manager", "kube-controller-manager", *common, controllers
        )
        self.lab.start("kube-scheduler", "kube-scheduler", *common)

    def start_node(self) -> None:
        folder = self.lab.directory("node", NODE_ROOT)
        addresses = {
            "type": "host-local",
            "subnet": PODS,
            "routes": [{"dst": f"{CONTROL}/32"}],
        }
        network = {
            "cniVersion": "1.0.0",
            "name": "pods",
            "plugins": [{"type": "ptp", "ipam": addresses}],
        }
        write_json(self.lab.directory("node/cni", NODE_ROOT) / "pods.conflist", network)
        (folder / "containerd.toml").write_text(
            CONTAINERD.format(folder=folder, sandbox=SANDBOX_IMAGE)
        )
        self.lab.start(
            "containerd",
            *self.on_node,
            "containerd",
            f"--config={folder}/containerd.toml",
        )
        wait_for(
            "containerd",
            lambda: succeeds(
                *self.on_node, "ctr", "--address", SOCKET, "version", env=self.lab.env
            ),
        )
        config = {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "featureGates": {"KubeletInUserNamespace": True},
            "containerRuntimeEndpoint": f"unix://{SOCKET}",
            "address": NODE,
            "authentication": {
                "anonymous": {"enabled": True},
                "webhook": {"enabled": False},
            },
            "authorization": {"mode": "AlwaysAllow"},
            "cgroupsPerQOS": False,
            "enforceNodeAllocatable": [],
            "failSwapOn": False,
            "localStorageCapacityIsolation": False,
            "makeIPTablesUtilChains": False,
            "resolvConf": "",
            "volumePluginDir": f"{folder}/volume-plugins",
            # Images cannot be pulled again, so a full disk must not remove them.
            "imageGCHighThresholdPercent": 100,
            "evictionHard": {"memory.available": "0%"},
        }
        self.lab.start(
            "kubelet",
            *(*self.on_node, self.lab.program("kubelet", "kubelet")),
            f"--config={write_json(folder / 'kubelet.json', config)}",
            *(f"--kubeconfig={self.kubeconfig}", f"--root-dir={folder}/kubelet"),
            *(
                f"--cert-dir={folder}/pki",
                f"--node-ip={NODE}",
                "--hostname-override=node",
            ),
        )
        ready = ("wait", "--for=condition=Ready", "node/node", "--timeout=1s")
        wait_for(
            "the kubelet", lambda: self.kubectl(*ready, codes=None).returncode == 0
        )
