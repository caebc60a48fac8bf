//! Prints how squall reads a Compose file: `cargo run -p squall-compose --example read -- FILE [OVERRIDE…]`.

use std::path::PathBuf;
use std::process::ExitCode;

fn main() -> ExitCode {
    let mut paths = std::env::args_os().skip(1).map(PathBuf::from);
    let first = paths.next().unwrap_or_else(|| ".".into());
    let options = squall_compose::Options { overrides: paths.collect(), ..Default::default() };
    match squall_compose::load(&first, &options) {
        Ok(project) => {
            print!("{project}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
