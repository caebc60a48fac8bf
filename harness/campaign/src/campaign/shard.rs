//! Splits a campaign into shards that run on different machines.

use std::fmt;
use std::str::FromStr;

/// One shard of a campaign, written as `2/5`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    /// The shard's number, from 1.
    pub part: u32,
    /// The total number of shards.
    pub of: u32,
}

/// The variables with the index of a job in Kubernetes, Slurm and AWS Batch, each with the one that has the lowest index if
/// that need not be 0.
const JOB_INDEXES: [(&str, Option<&str>); 3] = [
    ("JOB_COMPLETION_INDEX", None),
    ("SLURM_ARRAY_TASK_ID", Some("SLURM_ARRAY_TASK_MIN")),
    ("AWS_BATCH_JOB_ARRAY_INDEX", None),
];

impl Shard {
    /// Whether the run at `index` belongs to this shard. Runs are assigned round-robin, so that shards get a similar
    /// number and mix of runs.
    pub fn has(self, index: usize) -> bool {
        index as u64 % u64::from(self.of) == u64::from(self.part - 1)
    }

    fn read(text: &str, variable: impl Fn(&str) -> Option<String>) -> Result<Shard, String> {
        let wrong = || format!("`{text}` is not a valid shard; write for example 2/5 for the second of five");
        let (part, of) = text.split_once('/').ok_or_else(wrong)?;
        let of: u32 = of.parse().map_err(|_| wrong())?;
        let part: u32 = if part == "job" {
            let number = |name: &str| variable(name)?.parse::<u32>().ok();
            let index = JOB_INDEXES
                .iter()
                .find_map(|(index, lowest)| number(index)?.checked_sub(lowest.map_or(Some(0), number)?));
            let names = JOB_INDEXES.map(|(name, _)| name).join(", ");
            index
                .ok_or_else(|| format!("`job` in `{text}` needs a number in one of {names}"))?
                .saturating_add(1)
        } else {
            part.parse().map_err(|_| wrong())?
        };
        if part == 0 || part > of {
            return Err(format!("invalid shard {part}/{of}: the first number must be from 1 to {of}"));
        }
        Ok(Shard { part, of })
    }
}

impl FromStr for Shard {
    type Err = String;

    /// Parses `2/5`, or `job/5`, which takes the shard's number from a Kubernetes Indexed Job, a Slurm array or AWS Batch.
    fn from_str(text: &str) -> Result<Self, String> {
        Shard::read(text, |name| std::env::var(name).ok())
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.part, self.of)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_cover_everything_once() {
        for of in 1..=7 {
            assert!(Shard { part: 1, of }.has(0) && Shard { part: of, of }.has(of as usize - 1));
            for index in 0..50 {
                let owners = (1..=of).filter(|part| Shard { part: *part, of }.has(index)).count();
                assert_eq!(owners, 1);
            }
        }
    }

    #[test]
    fn parts_are_read_and_refused() {
        assert_eq!("2/5".parse(), Ok(Shard { part: 2, of: 5 }));
        for wrong in ["0/5", "6/5", "1", "a/b", "1/0", "-1/2", "1/2/3"] {
            assert!(wrong.parse::<Shard>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_job_counts_from_its_lowest_index() {
        let read = |all: &[(&str, &str)]| {
            Shard::read("job/4", |name| all.iter().find(|it| it.0 == name).map(|it| it.1.into()))
        };
        assert_eq!(read(&[("JOB_COMPLETION_INDEX", "3")]), Ok(Shard { part: 4, of: 4 }));
        assert_eq!(read(&[("AWS_BATCH_JOB_ARRAY_INDEX", "0")]), Ok(Shard { part: 1, of: 4 }));
        assert_eq!(
            read(&[("SLURM_ARRAY_TASK_ID", "4"), ("SLURM_ARRAY_TASK_MIN", "1")]),
            Ok(Shard { part: 4, of: 4 })
        );
        assert!(read(&[]).unwrap_err().contains("JOB_COMPLETION_INDEX"));
        assert!(read(&[("JOB_COMPLETION_INDEX", "4")]).is_err());
    }
}
