//! Locks a campaign's folder while a process runs it.

use std::fs::{File, TryLockError};
use std::path::Path;

use crate::Refused;

/// A lock held by the process that runs the campaign. Released on drop or when the process exits.
#[derive(Debug)]
pub struct CampaignLock {
    _folder: Option<File>,
}

impl CampaignLock {
    /// Fails if another process holds the lock. Succeeds on file systems without locks.
    pub fn take(folder: &Path) -> Result<CampaignLock, Refused> {
        let Ok(file) = File::open(folder) else { return Ok(CampaignLock { _folder: None }) };
        match file.try_lock() {
            Ok(()) => Ok(CampaignLock { _folder: Some(file) }),
            Err(TryLockError::WouldBlock) => Err(Refused(format!(
                "{} is still running: another squall process has locked it; stop that process or wait for it",
                folder.display()
            ))),
            Err(TryLockError::Error(_)) => Ok(CampaignLock { _folder: None }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_campaign_is_run_by_one_at_a_time() {
        let folder = tempfile::tempdir().unwrap();
        let first = CampaignLock::take(folder.path()).unwrap();
        assert!(CampaignLock::take(folder.path()).unwrap_err().0.contains("still running"));
        drop(first);
        CampaignLock::take(folder.path()).unwrap();
    }
}
