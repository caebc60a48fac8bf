"""Compiles the programs once for each version of their source, and writes the folders of twins."""

import fcntl
import hashlib
import json
import os
import shutil
import subprocess
import tarfile
from pathlib import Path

from .forms import IMAGE, TESTER_IMAGE
from .pair import Pair
from .project import Map, Project, yaml

SOURCES = Path(__file__).parent.parent / "programs"
TEMPLATES = (
    "main/parallel_driver_check",
    "main/finally_audit",
    "main/eventually_audit",
)
#: Folders of templates that have one more command.
ADDITIONS = {
    "templates-with-consumer": "main/parallel_driver_consume",
    "templates-with-anytime": "main/anytime_version",
}


class Programs:
    def __init__(self, cache: Path) -> None:
        digest = hashlib.sha256()
        go_package = (SOURCES.parent.parent / "go").glob("*.go")
        for file in sorted([*SOURCES.glob("*/*.*"), *go_package, Path(__file__)]):
            digest.update(file.read_bytes())
        self.folder = cache.resolve() / digest.hexdigest()[:16]
        self.folder.mkdir(parents=True, exist_ok=True)

    def get(self, name: str) -> Path:
        """A source file as it is, or what is built from the sources."""
        for script in SOURCES.glob(f"*/{name}"):
            return script
        with open(self.folder / f"{name}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not (self.folder / name).exists():
                work = self.folder / f"{name}.work"
                shutil.rmtree(work, ignore_errors=True)
                work.mkdir()
                self.build(name, work)
                (work / name).rename(self.folder / name)
                shutil.rmtree(work)
        return self.folder / name

    def build(self, name: str, work: Path) -> None:
        if name.startswith("templates"):
            self.link_templates(work / name)
            if name in ADDITIONS:
                os.link(self.get("store"), work / name / ADDITIONS[name])
        elif name == "api.pem":
            names = "-subj /CN=api -addext subjectAltName=DNS:api"
            make = f"openssl req -x509 -newkey ed25519 -nodes -days 36500 {names} -keyout -"
            made = subprocess.run(make.split(), check=True, capture_output=True)
            (work / name).write_bytes(made.stdout)
        elif name == "image.tar":
            self.pack_image(work)
        else:
            strict = ["-Wall", "-Wextra", "-Werror"]
            c_files = sorted(file.name for file in SOURCES.glob("store/*.c"))
            folder, *command = {
                "store": [
                    "store",
                    "cc",
                    "-static",
                    "-s",
                    *strict,
                    "-o",
                    f"{work}/store",
                    *c_files,
                ],
                "front": ["fronts", "go", "build", "-o", f"{work}/front", "front.go"],
                "tickets": [
                    "workloads",
                    "go",
                    "build",
                    "-buildvcs=false",
                    "-o",
                    f"{work}/tickets",
                    ".",
                ],
                "Front.class": [
                    "fronts",
                    "javac",
                    "-Xlint:all",
                    "-Werror",
                    "-d",
                    str(work),
                    "Front.java",
                ],
            }[name]
            subprocess.run(
                command,
                cwd=SOURCES / folder,
                check=True,
                env={**os.environ, "CGO_ENABLED": "0"},
            )

    def link_templates(self, folder: Path) -> None:
        (folder / "main").mkdir(parents=True)
        for template in TEMPLATES:
            os.link(self.get("store"), folder / template)

    def pack_image(self, work: Path) -> None:
        root = work / "root"
        for folder in ("bin", "data", "etc", "tmp"):
            (root / folder).mkdir(parents=True)
        (root / "tmp").chmod(0o1777)
        for name in ("store", "sleep"):
            os.link(self.get("store"), root / "bin" / name)
        manifest = [self.pack_layer(work, "store", IMAGE)]
        self.link_templates(root / "opt/antithesis/test/v1")
        manifest.append(self.pack_layer(work, "tester", TESTER_IMAGE))
        (work / "manifest.json").write_text(json.dumps(manifest))
        with tarfile.open(work / "image.tar", "w") as image:
            for file in [*work.glob("*.json"), *work.glob("*.layer")]:
                image.add(file, file.name)

    def pack_layer(self, work: Path, name: str, tag: str) -> Map:
        """Makes an image of the folder `root`, and returns its entry of the manifest."""
        with tarfile.open(work / f"{name}.layer", "w") as layer:
            layer.add(work / "root", ".")
        digest = hashlib.sha256((work / f"{name}.layer").read_bytes()).hexdigest()
        config = {
            "os": "linux",
            "config": {"WorkingDir": "/data", "Volumes": {"/data": {}}},
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
        }
        (work / f"{name}.json").write_text(json.dumps(config))
        return {
            "Config": f"{name}.json",
            "RepoTags": [tag],
            "Layers": [f"{name}.layer"],
        }

    def write(self, folder: Path, pair: Pair, project: Project) -> None:
        """Writes a twin's files. Those of another twin in this folder are replaced."""
        (folder / "bin").mkdir(parents=True, exist_ok=True)
        names = [
            "bin/store",
            *project.programs,
            *(["image.tar"] if project.has_images else []),
        ]
        for name in names:
            source = self.get(Path(name).name)
            if not (folder / name).exists():
                (shutil.copytree if source.is_dir() else shutil.copy)(
                    source, folder / name
                )
        for name, document in pair.documents(project).items():
            (folder / name).write_text(yaml(document).lstrip() + "\n")
        for name, text in project.files.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text, encoding="utf-8")
            if text.startswith("#!"):
                (folder / name).chmod(0o755)
        (folder / "bug.conf").write_text(
            "".join(f"{k}={v}\n" for k, v in project.bug.items())
        )
