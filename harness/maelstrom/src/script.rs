//! Inspects the first bytes of a node program to decide how to start it, or to explain why it cannot start.

use std::ffi::OsString;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

/// The number of bytes that the kernel reads to identify an executable.
const HEAD_BYTES: u64 = 256;

/// The command that runs `file`. The error is a phrase meant to follow the file's name.
pub fn command(file: &Path) -> Result<Vec<OsString>, String> {
    let mut head = Vec::new();
    // An unreadable file may still be executable.
    let _ = File::open(file).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    if let Some(line) = head.strip_prefix(b"#!") {
        let line = line.split(|byte| *byte == b'\n').next().unwrap_or_default();
        if line.ends_with(b"\r") {
            let cure = format!("sed -i 's/\\r$//' {}", file.display());
            return Err(format!("has Windows line endings, which break its `#!` line: try {cure}"));
        }
        let line = String::from_utf8_lossy(line);
        let interpreter = line.split_whitespace().next().unwrap_or_default();
        if !Path::new(interpreter).exists() {
            return Err(format!("begins with `#!{}`, but {interpreter} was not found", line.trim()));
        }
    } else if !head.is_empty() && !head.contains(&0) {
        // Run a script without `#!` through the shell, as the JVM does.
        let kind = file.extension().unwrap_or_default();
        if kind.is_empty() || kind == "sh" {
            return Ok(vec!["/bin/sh".into(), file.into()]);
        }
        return Err("names no interpreter: its first line must begin with `#!`".to_owned());
    }
    Ok(vec![file.into()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_say_how_they_are_started() {
        let folder = tempfile::tempdir().unwrap();
        let said = |name: &str, text: &[u8]| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).unwrap();
            command(&path).map(|command| command.len())
        };
        assert_eq!(said("node.py", b"#!/bin/sh -e\necho"), Ok(1));
        assert_eq!(said("node", b"\x7fELF\x02\0"), Ok(1));
        assert_eq!(said("node", b"exec java -jar node.jar\n"), Ok(2));
        let wrong = |name: &str, text: &[u8]| said(name, text).unwrap_err();
        assert!(wrong("node.py", b"#!/usr/bin/env python3\r\nimport json\r\n").contains("Windows"));
        assert!(wrong("node.py", b"#!/no/such/thing -x\n").ends_with("/no/such/thing was not found"));
        assert!(wrong("node.py", b"import json\n").contains("`#!`"));
    }
}
