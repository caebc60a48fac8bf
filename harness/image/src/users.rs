//! Docker's rules for `USER`, with the image's `/etc/passwd` and `/etc/group`.

use crate::error::{Result, bail};

/// The user as whom a program of an image runs.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct User {
    pub uid: u32,
    pub gid: u32,
    /// `None` for a number that `/etc/passwd` does not have.
    pub name: Option<String>,
    /// `/` if `/etc/passwd` names none.
    pub home: String,
}

pub(crate) fn find(spec: &str, passwd: &str, groups: &str) -> Result<User> {
    let (user, group) = spec.split_once(':').unwrap_or((spec, ""));
    let number = if user.is_empty() { Some(0) } else { user.parse::<u32>().ok() };
    let listed = rows(passwd).filter_map(|row| account(&row)).find(|account| match number {
        Some(uid) => account.uid == uid,
        None => account.name.as_deref() == Some(user),
    });
    let mut found = match (listed, number) {
        (Some(account), _) => account,
        (None, Some(uid)) => User { uid, gid: 0, name: None, home: "/".to_owned() },
        (None, None) => {
            bail!("the image's /etc/passwd has no user {user:?}; name one that it has, or a number")
        }
    };
    if !group.is_empty() {
        let by_name = || rows(groups).find(|row| row[0] == group)?.get(2)?.parse().ok();
        let Some(gid) = group.parse().ok().or_else(by_name) else {
            bail!("the image's /etc/group has no group {group:?}; name one that it has, or a number")
        };
        found.gid = gid;
    }
    Ok(found)
}

fn rows(text: &str) -> impl Iterator<Item = Vec<&str>> {
    text.lines().map(str::trim).filter(|line| !line.starts_with('#')).map(|line| line.split(':').collect())
}

fn account(row: &[&str]) -> Option<User> {
    Some(User {
        uid: row.get(2)?.parse().ok()?,
        gid: row.get(3)?.parse().ok()?,
        name: Some(row[0].to_owned()),
        home: row.get(5).copied().filter(|home| !home.is_empty()).unwrap_or("/").to_owned(),
    })
}
