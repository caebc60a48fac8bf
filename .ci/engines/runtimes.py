"""Containers without privileges, by runc with Docker's settings and by containerd.

They show this machine's programs, so that a run from inside can be repeated outside.
"""

import json
import os
import re
import secrets
from abc import ABC, abstractmethod
from pathlib import Path

import packages
from lab import (
    AS_USER,
    USER,
    Done,
    Json,
    Lab,
    Word,
    check,
    first_line,
    run,
    succeeds,
    wait_for,
    write_json,
)

DOCKER_PACKAGE = "golang-github-docker-docker-dev"
SYSTEM = ("usr", "etc", "opt", "bin", "sbin", "lib", "lib64")


class Runtime(ABC):
    name: str

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.work = lab.directory(f"{self.name}/work", USER)
        self.root = lab.directory(f"{self.name}/root")
        self.env = [f"{name}={value}" for name, value in lab.env.items()]
        # The name of a container is also that of its cgroup, which other tests on the machine must not share.
        self.container = f"squall-{secrets.token_hex(4)}"
        # The folders of the machine that a container sees, each with `ro` or `rw`.
        self.binds = {lab.folder: "ro", self.work: "rw", Path(lab.env["HOME"]): "rw"}
        for path in (Path("/", name) for name in SYSTEM):
            if path.is_symlink():
                (self.root / path.name).symlink_to(path.readlink())
            elif path.exists():
                self.binds[path] = "ro"
        lab.directory(f"{self.name}/root/tmp").chmod(0o1777)

    @abstractmethod
    def version(self) -> str: ...

    @abstractmethod
    def run(self, *command: Word, codes: tuple[int, ...] | None = (0,)) -> Done:
        """Runs a command in a new container, in the folder `work`."""


class Docker(Runtime):
    """runc, with the seccomp profile and the masks from Docker's source."""

    name = "docker"

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab)
        self.package = packages.unpacked(DOCKER_PACKAGE)
        source = self.package / "usr/share/gocode/src/github.com/docker/docker"
        (profile,) = self.package.glob("**/profiles/seccomp/default.json")
        self.seccomp = without_capabilities(json.loads(profile.read_text()))
        self.defaults = (source / "oci/defaults.go").read_text()
        self.bundle = self.root.parent
        run("runc", "spec", cwd=self.bundle)
        self.spec = json.loads((self.bundle / "config.json").read_text())
        self.spec["root"] = {"path": str(self.root)}
        self.spec["mounts"] += [
            {"destination": str(path), "source": str(path), "options": ["bind", mode]}
            for path, mode in self.binds.items()
        ]
        lab.cleanup.callback(succeeds, "runc", "delete", "--force", self.container)

    def version(self) -> str:
        (archive,) = self.package.glob("*.deb")
        docker = first_line("dpkg-deb", "--field", archive, "Version")
        return f"{first_line('runc', '--version')}, the profile of Docker {docker}"

    def paths(self, field: str) -> list[str]:
        listed = re.search(field + r":[^\n]*\{\n(.*?)\}", self.defaults, re.DOTALL)
        paths = re.findall(r'"(/[^"]+)"', listed[1] if listed else "")
        check(paths, f"Docker's oci/defaults.go has no {field}; look where they moved")
        return paths

    def run(
        self,
        *command: Word,
        codes: tuple[int, ...] | None = (0,),
        refused: str | None = None,
    ) -> Done:
        """`refused` names a system call that is taken out of the profile."""
        rules = [
            {**rule, "names": names}
            for rule in self.seccomp["syscalls"]
            if (names := [name for name in rule["names"] if name != refused])
        ]
        self.spec["process"] = {
            "user": {"uid": USER, "gid": USER},
            "args": [str(word) for word in command],
            "env": self.env,
            "cwd": str(self.work),
            "capabilities": {},
            "noNewPrivileges": True,
        }
        self.spec["linux"] |= {
            "seccomp": {**self.seccomp, "syscalls": rules},
            "maskedPaths": self.paths("MaskedPaths"),
            "readonlyPaths": self.paths("ReadonlyPaths"),
        }
        write_json(self.bundle / "config.json", self.spec)
        return run("runc", "run", "--bundle", self.bundle, self.container, codes=codes)


def without_capabilities(profile: Json) -> Json:
    """What Docker makes of a profile for a container without capabilities on this machine."""
    machine = os.uname().machine
    arch = {"x86_64": "amd64", "aarch64": "arm64"}[machine]

    def numbers(version: str) -> list[int]:
        return [int(number) for number in re.findall(r"\d+", version)[:2]]

    def applies(rule: Json) -> bool:
        includes, excludes = rule.get("includes", {}), rule.get("excludes", {})
        return (
            not includes.get("caps")
            and arch in includes.get("arches", [arch])
            and arch not in excludes.get("arches", [])
            and numbers(includes.get("minKernel", "0")) <= numbers(os.uname().release)
        )

    native = f"SCMP_ARCH_{machine.upper()}"
    (family,) = (a for a in profile["archMap"] if a["architecture"] == native)
    return {
        "defaultAction": profile["defaultAction"],
        "defaultErrnoRet": profile.get("defaultErrnoRet"),
        "architectures": [native, *family["subArchitectures"]],
        "syscalls": list(filter(applies, profile["syscalls"])),
    }


class Containerd(Runtime):
    """A containerd of its own, with the profile and the masks that are built into it."""

    name = "containerd"

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab)
        config = self.root.parent / "config.toml"
        config.write_text(
            f'version = 2\nroot = "{self.root.parent}/data"\n'
            'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n'
        )
        lab.start("containerd", "containerd", "--config", config)
        self.ctr = ("ctr", "--address", "/run/containerd/containerd.sock")
        wait_for("containerd", lambda: succeeds(*self.ctr, "version"))
        remove = (*self.ctr, "tasks", "delete", "--force", self.container)
        lab.cleanup.callback(succeeds, *remove)

    def version(self) -> str:
        return first_line("containerd", "--version")

    def run(self, *command: Word, codes: tuple[int, ...] | None = (0,)) -> Done:
        options = ["--rm", "--seccomp", "--cgroup=", f"--cwd={self.work}"]
        options += [f"--env={variable}" for variable in self.env]
        options += [
            f"--mount=type=bind,src={path},dst={path},options=bind:{mode}"
            for path, mode in self.binds.items()
        ]
        # containerd 1.6 has no `ctr run --user`.
        user = (*AS_USER, "--bounding-set=-all", "--inh-caps=-all")
        container = ("--rootfs", self.root, self.container)
        return run(*self.ctr, "run", *options, *container, *user, *command, codes=codes)
