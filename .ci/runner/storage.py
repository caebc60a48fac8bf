"""Folders that stand in for GitHub's caches and artifacts, and lose what those lose."""

import fnmatch
import glob
import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from .definition import Failed

REFUSED_IN_ARTIFACTS = set('":<>|*?\r\n')


def matches(patterns: list[str], workspace: Path) -> list[Path]:
    names = (os.path.expanduser(pattern) for pattern in patterns)
    found = (glob.glob(name, root_dir=workspace, recursive=True) for name in names)
    return [workspace / name for each in found for name in sorted(each)]


class Caches:
    """A cache is a tar file. It cannot be replaced, and only the same list of paths restores it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)

    def archives(self, paths: list[str]) -> dict[str, Path]:
        """The archive of each key, newest first."""
        notes = sorted(self.folder.glob("*.json"), reverse=True)
        entries = ((json.loads(note.read_text()), note) for note in notes)
        return {
            entry["key"]: note.with_suffix(".tar")
            for entry, note in entries
            if entry["paths"] == paths
        }

    def save(self, key: str, paths: list[str], workspace: Path) -> str:
        """Returns what to tell. On GitHub a cache that cannot be saved is only a warning."""
        found = matches(paths, workspace)
        if key in self.archives(paths):
            return f"::warning::the cache {key} exists already"
        if not found:
            return f"::warning::no cache is saved, because {paths} do not exist"
        archive = self.folder / f"{len(list(self.folder.glob('*.json'))):06}.tar"
        command = ["tar", "-Pcf", str(archive), *map(str, found)]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode:
            return f"::warning::the cache {key} is not saved: {done.stderr}"
        archive.with_suffix(".json").write_text(
            json.dumps({"key": key, "paths": paths})
        )
        return f"Cache saved with key: {key}"

    def restore(self, keys: list[str], paths: list[str]) -> str | None:
        """Returns the key that was restored: the first one exactly, else the newest that begins with one."""
        archives = self.archives(paths)
        candidates = [keys[0]] if keys[0] in archives else []
        candidates += [key for k in keys for key in archives if key.startswith(k)]
        if not candidates:
            return None
        subprocess.run(["tar", "-Pxf", archives[candidates[0]]], check=True)
        return candidates[0]


class Artifacts:
    """The artifacts of one run of a workflow. They hold plain files: no modes, links, hidden files or empty folders."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def upload(self, name: str, patterns: list[str], workspace: Path) -> int:
        """Returns the number of files. Without any there is no artifact."""
        files = [f for path in matches(patterns, workspace) for f in visible(path)]
        if not files:
            return 0
        roots = [fixed_part(workspace / os.path.expanduser(p)) for p in patterns]
        root = Path(os.path.commonpath(roots))
        root = root.parent if files == [root] else root
        if not name or set(name) & {*REFUSED_IN_ARTIFACTS, "/", "\\"}:
            raise Failed(f"GitHub refuses the name {name!r} for an artifact")
        if (self.folder / name).exists():
            raise Failed(f"this run has an artifact `{name}` already; rename one")
        for file in files:
            if set(str(file.relative_to(root))) & REFUSED_IN_ARTIFACTS:
                raise Failed(f"GitHub refuses the name {str(file)!r}; pack it with tar")
            if not file.is_file():
                raise Failed(f"{file} is no regular file; pack it with tar")
        for file in files:
            copy = self.folder / name / file.relative_to(root)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(file, copy)
        return len(files)

    def download(self, pattern: str, to: Path) -> list[str]:
        """Copies each artifact that matches into a folder with its name."""
        names = fnmatch.filter(sorted(p.name for p in self.folder.glob("*")), pattern)
        for name in names:
            shutil.copytree(self.folder / name, to / name, dirs_exist_ok=True)
        return names


def fixed_part(pattern: Path) -> Path:
    """The part of a pattern before its first wildcard."""
    return next(p for p in [pattern, *pattern.parents] if not set(str(p)) & set("*?["))


def visible(path: Path, above: tuple[Path, ...] = ()) -> Iterator[Path]:
    """The files at and below a path that are not hidden. Links are followed, except in a circle."""
    if path.name.startswith(".") or not path.exists() or path.resolve() in above:
        return
    if not path.is_dir():
        yield path
        return
    for child in sorted(path.iterdir()):
        yield from visible(child, (*above, path.resolve()))
