//! Obtains an image and prints where it is: `cargo run -p squall-image --example obtain -- oci:images:app`.

use std::path::Path;
use std::process::ExitCode;

use squall_image::{Cache, Error, Pull, Source};

fn obtain(text: &str) -> Result<(), Error> {
    let source = Source::parse(text, Path::new(""))?;
    let image =
        Cache::open(&Cache::default_dir())?.obtain(&source, Pull::Never, &|line| eprintln!("{line}"))?;
    println!("{}\n{:?}", image.root().display(), image.config());
    Ok(())
}

fn main() -> ExitCode {
    match std::env::args().skip(1).try_for_each(|text| obtain(&text)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
