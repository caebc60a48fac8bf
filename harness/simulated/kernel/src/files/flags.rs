//! Linux's flags for calls on files.

/// `AT_FDCWD`.
pub const HERE: u64 = -100_i64 as u64;
/// `AT_SYMLINK_NOFOLLOW`.
pub const NO_FOLLOW: u64 = 0x100;
/// `AT_REMOVEDIR`.
pub const REMOVE_FOLDER: u64 = 0x200;
/// `AT_SYMLINK_FOLLOW`.
pub const FOLLOW: u64 = 0x400;
/// `AT_EMPTY_PATH`.
pub const EMPTY_PATH: u64 = 0x1000;

/// `O_ACCMODE`.
pub const ACCESS: u64 = 3;
/// `O_WRONLY`.
pub const WRITE_ONLY: u64 = 1;
/// `O_CREAT`.
pub const CREATE: u64 = 0o100;
/// `O_EXCL`.
pub const EXCLUSIVE: u64 = 0o200;
/// `O_TRUNC`.
pub const TRUNCATE: u64 = 0o1000;
/// `O_APPEND`.
pub const APPEND: u64 = 0o2000;
/// `O_DSYNC`.
pub const FLUSHES: u64 = 0o10000;
/// What `O_SYNC` adds to `O_DSYNC`.
pub const FLUSHES_ALL: u64 = 0o4000000;

/// `O_PATH`.
pub const ONLY_PATH: u64 = 0o10000000;

/// `F_GETFL`.
pub const GET_FLAGS: u64 = 3;
/// `SEEK_SET`.
pub const FROM_START: u64 = 0;
/// `SEEK_CUR`.
pub const FROM_HERE: u64 = 1;

/// `S_IFMT`.
pub const KINDS: u16 = 0o170_000;
/// `S_IFREG`.
pub const REGULAR: u16 = 0o100_000;
/// `S_IFDIR`.
pub const DIRECTORY: u16 = 0o040_000;
/// `S_IFLNK`.
pub const LINK: u16 = 0o120_000;
/// `S_IFIFO`.
pub const FIFO: u16 = 0o010_000;
/// `S_IFSOCK`.
pub const SOCKET: u16 = 0o140_000;
