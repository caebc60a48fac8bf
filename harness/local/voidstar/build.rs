//! Builds `library.rs` as a shared object and `stop_faults.rs` as a static program. Neither needs a C library, so they work
//! with glibc, with musl and without any.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

fn main() {
    for file in ["build.rs", "call.rs", "arch", "library.rs", "stop_faults.rs"] {
        println!("cargo::rerun-if-changed={file}");
    }
    let shared = ["--crate-name=voidstar", "--crate-type=cdylib", "-Clink-arg=-Wl,-soname,libvoidstar.so"];
    build("library.rs", "libvoidstar.so", &shared);
    build(
        "stop_faults.rs",
        "stop-faults",
        &["--cfg=program", "-Crelocation-model=static", "-Ctarget-feature=+crt-static"],
    );
}

fn build(source: &str, name: &str, flags: &[&str]) {
    let output = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR")).join(name);
    let target = env::var("TARGET").expect("cargo sets TARGET");
    if !target.ends_with("-linux-gnu") {
        fs::write(output, []).expect("an empty file can be written");
        return;
    }
    // The user's RUSTFLAGS are left out: a static build of squall could not make a shared object.
    let mut rustc = Command::new(env::var_os("RUSTC").expect("cargo sets RUSTC"));
    rustc.args([source, "--cfg=freestanding"]).args(flags);
    rustc.args(["--edition=2024", "--target", &target, "-Copt-level=2", "-Cpanic=abort"]);
    rustc.args(["-Clto=fat", "-Cstrip=symbols", "-Clink-arg=-nostartfiles", "-Clink-arg=-nostdlib"]);
    rustc.arg("-Clink-arg=-Wl,--build-id=none");
    if let Ok(linker) = env::var("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={linker}"));
    }
    let done = rustc.arg("-o").arg(output).status().expect("rustc can be run");
    assert!(done.success(), "rustc failed for {source}");
}
