//! `squall-simulate`: one program, and no other, in a simulation.

#[path = "../tests/conformance/armed.rs"]
mod armed;

use std::collections::BTreeMap;
use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use squall_cluster::Exit;
use squall_kernel::address::HARNESS;
use squall_simulated::{Gaps, Simulation, Start, Summary, simulate};

/// Runs an unmodified program in virtual time, with every decision from a seed: the same seed, the same run.
///
/// Its output goes to `output` in the folder, its system calls to `calls.zst`. The last line says how long it took in virtual
/// time, and the hash of everything that it did.
#[derive(Parser)]
struct Args {
    /// The seed for thread scheduling and all random numbers.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The output folder, which must exist.
    #[arg(long, default_value = ".")]
    dir: PathBuf,
    /// Run it on a node with idle disk faults, failpoints and preemption, once through snapshots and once without. It is an
    /// error if the two differ. The system calls are not kept.
    #[arg(long)]
    armed: bool,
    /// The program and its arguments.
    #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
    command: Vec<std::ffi::OsString>,
}

fn main() -> ExitCode {
    armed::drive_if_asked();
    let args = Args::parse();
    let ended =
        if args.armed { armed::simulate(args.seed, &args.dir, &args.command) } else { plainly(&args) };
    for call in Gaps::of(&args.dir).unsupported {
        eprintln!("squall-simulate: unsupported: {call}");
    }
    match ended {
        Ok((exit, Summary { virtual_seconds, calls, hash })) => {
            println!("{virtual_seconds:.6} virtual seconds, {calls} system calls, hash {hash}");
            ExitCode::from(match exit {
                Exit::Code(code) => code as u8,
                Exit::Signal(signal) => 128 + signal as u8,
            })
        }
        Err(e) => {
            eprintln!("squall-simulate: {e}");
            ExitCode::from(254)
        }
    }
}

fn plainly(args: &Args) -> Result<(Exit, Summary), Box<dyn Error>> {
    let output = squall_simulated::FOLDER.to_owned() + "/output";
    let env = BTreeMap::from([("PATH".into(), std::env::var_os("PATH").unwrap_or_default())]);
    let first = Start {
        host: HARNESS,
        argv: args.command.clone(),
        env,
        folder: "/".into(),
        output: output.clone().into(),
        errors: output.into(),
        pipes: None,
    };
    let end = simulate(&Simulation { seed: args.seed, dir: args.dir.clone(), first }, &|| false)?;
    let exit = match end.status as i32 {
        status if status & 127 == 0 => Exit::Code(status >> 8),
        status => Exit::Signal(status & 127),
    };
    let hash = format!("{:016x}", end.hash);
    Ok((exit, Summary { hash, calls: end.calls, virtual_seconds: end.lasted.as_secs_f64() }))
}
