"""Stand-ins for the actions of others that the workflows use. Each knows only the inputs that it lists."""

import os
import shutil
import subprocess
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from .definition import Failed
from .host import Host

Inputs = dict[str, str]
# The folders that make a folder one of Cargo's profiles, and the only ones of it that rust-cache keeps.
OF_A_PROFILE = {"build", ".fingerprint", "deps"}


def lines(text: str) -> list[str]:
    return [line.strip() for line in text.splitlines() if line.strip()]


def checkout(host: Host, _: Inputs) -> None:
    for words in [
        ["init", "--quiet", "--initial-branch", "main"],
        ["fetch", "--quiet", "--depth", "1", f"file://{host.repository}", "HEAD"],
        ["checkout", "--quiet", "FETCH_HEAD"],
    ]:
        if code := host.execute(["git", *words], host.workspace, {}):
            raise Failed(f"`git {words[0]}` ended with exit code {code}", code)


def restore_cache(host: Host, inputs: Inputs) -> None:
    keys = [inputs["key"], *lines(inputs.get("restore-keys", ""))]
    key = host.caches.restore(keys, lines(inputs["path"]))
    host.say(f"Cache restored from key: {key}" if key else f"Cache not found: {keys}")
    if not key and host.is_later_night:
        raise Failed("the night before left no such cache; compare the keys and paths")


def save_cache(host: Host, inputs: Inputs) -> None:
    host.say(host.caches.save(inputs["key"], lines(inputs["path"]), host.workspace))


def upload_artifact(host: Host, inputs: Inputs) -> None:
    count = host.artifacts.upload(inputs["name"], lines(inputs["path"]), host.workspace)
    host.say(f"{count} files uploaded" if count else "::warning::no files to upload")


def download_artifacts(host: Host, inputs: Inputs) -> None:
    to = host.workspace / inputs.get("path", "")
    host.say(f"Downloaded: {host.artifacts.download(inputs.get('pattern', '*'), to)}")


def rust_cache(host: Host, inputs: Inputs) -> None:
    key, paths = f"rust-{inputs.get('key', '')}-{host.github['job']}", ["target"]
    if host.caches.restore([key], paths) == key:
        host.say(f"Cache restored from key: {key}")
        return

    def save() -> None:
        if (host.workspace / "target").is_dir():
            empty_target(host.workspace / "target")
        host.say(host.caches.save(key, paths, host.workspace))

    host.after_success.append(save)


def empty_target(folder: Path) -> None:
    """As Swatinem/rust-cache does before it saves: outside Cargo's profiles files go, but folders and links stay."""
    is_profile = any((folder / name).exists() for name in OF_A_PROFILE)
    for entry in folder.iterdir():
        with suppress(OSError):
            if entry.is_symlink() or entry.name in {*OF_A_PROFILE, "CACHEDIR.TAG"}:
                continue
            if entry.is_file():
                entry.unlink()
            elif is_profile:
                shutil.rmtree(entry)
            else:
                empty_target(entry)


def tool(program: str, *version: str) -> Callable[[Host, Inputs], None]:
    """Instead of downloading a tool, offers the one that .ci/runner/machine has taken from the real machine."""

    def offer(host: Host, _: Inputs) -> None:
        path = shutil.which(program, path=host.env["PATH"])
        if not path:
            raise Failed(
                f"`{program}` is not on the PATH of this machine; install it there"
            )
        said = subprocess.check_output([path, *version], env=host.env, text=True)
        host.say(f"Using {os.path.realpath(path)}: {said.strip()}")

    return offer


# With its version, because another version of an action may behave differently.
STAND_INS: dict[str, tuple[Callable[[Host, Inputs], None], list[str]]] = {
    "actions/checkout@v4": (checkout, []),
    "actions/cache/restore@v4": (restore_cache, ["path", "key", "restore-keys"]),
    "actions/cache/save@v4": (save_cache, ["path", "key"]),
    "actions/upload-artifact@v4": (upload_artifact, ["name", "path"]),
    "actions/download-artifact@v4": (download_artifacts, ["pattern", "path"]),
    "actions/setup-go@v6": (tool("go", "version"), ["go-version", "cache"]),
    "actions/setup-java@v5": (
        tool("java", "--version"),
        ["distribution", "java-version"],
    ),
    "actions/setup-node@v6": (tool("node", "--version"), ["node-version"]),
    "actions/setup-python@v6": (
        tool("python3", "-V"),
        ["python-version", "python-version-file"],
    ),
    "dtolnay/rust-toolchain@1.100.1": (tool("cargo", "-V"), ["components", "targets"]),
    "mamba-org/setup-micromamba@v2": (tool("micromamba", "--version"), []),
    "Swatinem/rust-cache@v2": (rust_cache, ["key"]),
}
