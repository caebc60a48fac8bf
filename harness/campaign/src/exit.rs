//! Exit codes. They are stable, and match Jepsen's.

use std::process::ExitCode;

use squall_checkers::Valid;
use squall_engine::Error as EngineError;
use squall_reports::exit;

/// A command's exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Exit {
    /// The result is valid or as expected, or a command without a verdict succeeded.
    Valid,
    /// Invalid, or the cluster did not recover.
    Invalid,
    /// The verdict is unknown.
    Unknown,
    /// Bad arguments, configuration or input. Nothing was started.
    BadInput,
    /// An error occurred in the harness, in provisioning or in a check.
    Broken,
    /// Ctrl-C or SIGTERM.
    Interrupted,
}

impl Exit {
    /// The numeric exit code.
    pub fn code(self) -> u8 {
        match self {
            Exit::Valid => exit::PASS,
            Exit::Invalid => exit::FAIL,
            Exit::Unknown => exit::UNKNOWN,
            Exit::BadInput => exit::BAD_ARGUMENTS,
            Exit::Broken => exit::BROKEN,
            Exit::Interrupted => exit::INTERRUPTED,
        }
    }

    /// Combines exits by precedence: 130, 1, 255, 254, 2, 0. A proven violation outranks harness errors.
    pub fn worst(all: impl IntoIterator<Item = Exit>) -> Exit {
        let rank = |e: &Exit| match e {
            Exit::Valid => 0,
            Exit::Unknown => 1,
            Exit::BadInput => 2,
            Exit::Broken => 3,
            Exit::Invalid => 4,
            Exit::Interrupted => 5,
        };
        all.into_iter().max_by_key(rank).unwrap_or(Exit::Valid)
    }

    /// Maps an error to an exit status by inspecting its chain of causes.
    pub fn of_error(error: &anyhow::Error) -> Exit {
        for cause in error.chain() {
            if cause.is::<Refused>() {
                return Exit::BadInput;
            }
            match cause.downcast_ref::<EngineError>() {
                Some(EngineError::Config(_)) => return Exit::BadInput,
                Some(EngineError::Interrupted) => return Exit::Interrupted,
                Some(_) | None => {}
            }
        }
        Exit::Broken
    }
}

/// Converts a numeric exit code. Unrecognized codes become [`Exit::Broken`].
pub fn from_code(code: u8) -> Exit {
    let all = [Exit::Valid, Exit::Invalid, Exit::Unknown, Exit::BadInput, Exit::Interrupted];
    all.into_iter().find(|exit| exit.code() == code).unwrap_or(Exit::Broken)
}

impl From<Valid> for Exit {
    fn from(valid: Valid) -> Exit {
        match valid {
            Valid::Yes => Exit::Valid,
            Valid::No => Exit::Invalid,
            Valid::Unknown => Exit::Unknown,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit.code())
    }
}

/// An invalid request: exit code 254. The text says what is wrong and how to fix it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Refused(pub String);

impl Refused {
    pub fn new(text: impl Into<String>) -> Self {
        Refused(text.into())
    }
}

#[cfg(test)]
mod tests {
    use anyhow::Context;

    use super::*;

    #[test]
    fn over_several_1_outranks_255_outranks_2_outranks_0() {
        let worst = |all: &[Exit]| Exit::worst(all.iter().copied()).code();
        assert_eq!(worst(&[Exit::Valid, Exit::Unknown, Exit::Broken, Exit::Invalid]), 1);
        assert_eq!(worst(&[Exit::Unknown, Exit::Broken, Exit::BadInput]), 255);
        assert_eq!(worst(&[Exit::BadInput, Exit::Unknown]), 254);
        assert_eq!(worst(&[Exit::Valid, Exit::Unknown]), 2);
        assert_eq!(worst(&[]), 0);
    }

    #[test]
    fn errors_keep_their_meaning_under_context() {
        let of = |e: anyhow::Result<()>| Exit::of_error(&e.unwrap_err()).code();
        assert_eq!(of(Err(Refused::new("no")).context("while reading")), 254);
        assert_eq!(of(Err(EngineError::Config("no".into())).context("resolving")), 254);
        assert_eq!(of(Err(EngineError::Missing("no etcd".into())).context("preparing")), 255);
        assert_eq!(of(Err(EngineError::Interrupted).context("running")), 130);
        assert_eq!(of(Err(anyhow::anyhow!("something else"))), 255);
    }
}
