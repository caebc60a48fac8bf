//! Host and user lookups in a statically linked binary.
//!
//! A static glibc still loads the modules that `/etc/nsswitch.conf` names, such as `myhostname` or `systemd`.
//! They bring a second, shared glibc into the process and can crash it. `files` and `dns` are part of glibc
//! itself since 2.34, so a static binary uses only these two.

use std::ffi::{CStr, c_char, c_int};
use std::sync::Once;

/// Every database of nsswitch.conf(5), so that lookups made by libraries are covered too.
const SOURCES: [(&CStr, &CStr); 14] = [
    (c"aliases", c"files"),
    (c"ethers", c"files"),
    (c"group", c"files"),
    (c"gshadow", c"files"),
    (c"hosts", c"files dns"),
    (c"initgroups", c"files"),
    (c"netgroup", c"files"),
    (c"networks", c"files"),
    (c"passwd", c"files"),
    (c"protocols", c"files"),
    (c"publickey", c"files"),
    (c"rpc", c"files"),
    (c"services", c"files"),
    (c"shadow", c"files"),
];

unsafe extern "C" {
    /// Declared in glibc's `<nss.h>`. Overrides one line of nsswitch.conf for this process.
    fn __nss_configure_lookup(database: *const c_char, sources: *const c_char) -> c_int;
}

/// Restricts a static binary to glibc's built-in sources. Does nothing in a dynamically linked one.
/// Call it at the start of `main`, before the first lookup.
pub(crate) fn use_built_in_sources() {
    static ONCE: Once = Once::new();
    if !cfg!(target_feature = "crt-static") {
        return;
    }
    ONCE.call_once(|| {
        for (database, sources) in SOURCES {
            // SAFETY: both arguments are static, NUL-terminated strings, and `ONCE` rules out concurrent calls.
            if unsafe { __nss_configure_lookup(database.as_ptr(), sources.as_ptr()) } != 0 {
                eprintln!("squall: warning: cannot restrict {database:?} lookups to {sources:?}");
            }
        }
    });
}
