//! A table as plain reads and writes, for the models that are not defined by an order.
//!
//! A demand that one version alone satisfies is a read of that version. The others are left out, so a violation of the
//! result is one of the table, but not the other way round.

use super::sources::only_source;
use super::table::{Read, Seen, Table};
use crate::txn::causal::columns::{Access, INITIAL, ReadWriteHistory};

/// The most keys that are looked at for predicates that missed them.
const MISSES_MAX: usize = 20_000_000;

/// The plain history, and how many demands it lacks. Without `misses`, rows that a predicate did not return do not count.
pub(super) fn as_items(table: &Table, misses: bool) -> (ReadWriteHistory, usize) {
    let (mut dropped, mut looked_at) = (0, 0);
    let mut resolved: Vec<Vec<Access>> = vec![Vec::new(); table.txns.len()];
    let mut happened: Vec<bool> = table.txns.iter().map(|txn| txn.committed()).collect();
    for (reader, reads) in (0..).zip(&table.reads).filter(|(t, _)| table.txns[*t as usize].committed()) {
        // A scan need not be atomic, so what it missed may precede what it returned.
        let mut reads: Vec<&Read> = reads.iter().collect();
        reads.sort_by_key(|read| (read.step, matches!(read.seen, Seen::One(_))));
        for read in reads {
            if let Seen::Misses { keys, .. } = &read.seen {
                looked_at += keys.len();
                if !misses || looked_at > MISSES_MAX {
                    dropped += usize::from(misses);
                    continue;
                }
            }
            for demand in table.demands(read) {
                match only_source(table, reader, demand) {
                    Some(from) => resolved[reader as usize].push(Access { key: demand.key, from }),
                    None => dropped += 1,
                }
            }
        }
    }
    for access in resolved.iter().flatten().filter(|access| access.from != INITIAL) {
        happened[access.from as usize] = true;
    }
    let kept: Vec<usize> = (0..table.txns.len()).filter(|&t| happened[t]).collect();
    let mut out = ReadWriteHistory { composed: true, ..ReadWriteHistory::default() };
    for &t in &kept {
        dropped += if table.txns[t].committed() { 0 } else { table.reads[t].len() };
        out.txns.push(table.txns[t]);
        out.read_first.push(out.reads.len() as u32);
        out.write_first.push(out.writes.len() as u32);
        for access in &resolved[t] {
            let from = kept.binary_search(&(access.from as usize)).map_or(INITIAL, |at| at as u32);
            out.reads.push(Access { key: out.keys.id(&table.names.keys[access.key as usize]), from });
        }
        let code = |&(key, value): &(u32, u32)| {
            (
                out.keys.id(&table.names.keys[key as usize]),
                out.codes.code(&table.names.values[value as usize]),
            )
        };
        let mut written: Vec<(u32, i64)> = table.writes[t].iter().map(code).collect();
        written.sort_unstable();
        out.writes.extend(written.iter().map(|write| write.0));
        out.written.extend(written.iter().map(|write| write.1));
    }
    out.read_first.push(out.reads.len() as u32);
    out.write_first.push(out.writes.len() as u32);
    out.form_sessions();
    (out, dropped)
}
