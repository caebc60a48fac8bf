"""Images that derive from the released one, as `FROM squall` with `COPY` would build them."""

import hashlib
import io
import json
import tarfile
from pathlib import Path

from lab import Json, write_json


class Images:
    """An OCI layout that begins as a copy of an archive with one image."""

    def __init__(self, archive: Path, folder: Path) -> None:
        self.folder = folder
        with tarfile.open(archive) as base:
            base.extractall(folder, filter="data")
        self.index = json.loads((folder / "index.json").read_text())
        self.base = self.index["manifests"].pop()

    def path(self, digest: str) -> Path:
        return self.folder / "blobs" / digest.replace(":", "/")

    def read(self, descriptor: Json) -> Json:
        return json.loads(self.path(descriptor["digest"]).read_text())

    def write(self, kind: str, data: bytes) -> Json:
        digest = f"sha256:{hashlib.sha256(data).hexdigest()}"
        self.path(digest).write_bytes(data)
        return {
            "mediaType": f"application/vnd.oci.image.{kind}",
            "digest": digest,
            "size": len(data),
        }

    def add(self, name: str, files: dict[str, Path], **settings: Json) -> None:
        manifest = self.read(self.base)
        config = self.read(manifest["config"])
        config["config"] |= settings
        config.pop("history", None)
        for inside, source in files.items():
            packed = io.BytesIO()
            with tarfile.open(fileobj=packed, mode="w") as archive:
                archive.add(source, inside)
            manifest["layers"].append(self.write("layer.v1.tar", packed.getvalue()))
            config["rootfs"]["diff_ids"].append(manifest["layers"][-1]["digest"])
        manifest["config"] = self.write("config.v1+json", json.dumps(config).encode())
        descriptor = self.write("manifest.v1+json", json.dumps(manifest).encode())
        annotations = {"io.containerd.image.name": name}
        self.index["manifests"].append({**descriptor, "annotations": annotations})

    def archive(self) -> Path:
        write_json(self.folder / "index.json", self.index)
        path = self.folder.with_suffix(".tar")
        with tarfile.open(path, "w") as archive:
            for name in ("oci-layout", "index.json", "blobs"):
                archive.add(self.folder / name, name)
        return path
