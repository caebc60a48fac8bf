//! Builds `library.rs` as a shared object that needs no C library, so that programs with glibc and with musl can load it.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-changed=library.rs");
    let library = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR")).join("libvoidstar.so");
    if env::var("TARGET").is_ok_and(|target| target != "x86_64-unknown-linux-gnu") {
        fs::write(library, []).expect("an empty file can be written");
        return;
    }
    // The user's RUSTFLAGS are left out: a static build of squall could not make a shared object.
    let mut rustc = Command::new(env::var_os("RUSTC").expect("cargo sets RUSTC"));
    rustc.args(["library.rs", "--crate-name=voidstar", "--crate-type=cdylib", "--cfg=freestanding"]);
    rustc.args(["--edition=2024", "--target=x86_64-unknown-linux-gnu", "-Copt-level=2", "-Cpanic=abort"]);
    rustc.args(["-Clto=fat", "-Cstrip=symbols", "-Clink-arg=-nostartfiles", "-Clink-arg=-nostdlib"]);
    rustc.args(["-Clink-arg=-Wl,-soname,libvoidstar.so", "-Clink-arg=-Wl,--build-id=none"]);
    if let Ok(linker) = env::var("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={linker}"));
    }
    let done = rustc.arg("-o").arg(library).status().expect("rustc can be run");
    assert!(done.success(), "rustc failed for library.rs");
}
