//! How layers are flattened, and that no entry leaves the root.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;

use serde_json::json;
use squall_image::{Error, Image};
use squall_testing::{Test, tests};

use crate::process::Home;
use crate::write::{Layout, MTIME, config, layer, layer_of_file, noise};

pub fn all() -> Vec<Test> {
    let mut all = Vec::from(tests![
        whiteouts_hide_only_lower_layers,
        types_change_and_hard_links_keep_their_content,
        modes_times_and_owners_are_kept,
        links_are_followed_inside_the_root,
        no_entry_reaches_outside,
        faulty_entries_are_refused,
        a_layer_may_lack_its_final_padding,
        configuration_and_users_are_read,
    ]);
    all.extend(tests![random_layers_unpack_as_with_umoci].map(|test| test.needs_program("umoci", "umoci")));
    all
}

fn unpack(home: &Home, layers: &[&str]) -> Result<Image, Error> {
    Layout::new(home.path("layout"))
        .add("it", &layers.iter().map(|entries| layer(entries)).collect::<Vec<_>>());
    home.obtain("oci:layout")
}

/// `folder/`, `file=content` and `link>target`, sorted.
fn listing(root: &Path) -> String {
    let mut words = Vec::new();
    let mut pending = vec![root.to_owned()];
    while let Some(folder) = pending.pop() {
        for child in fs::read_dir(folder).unwrap() {
            let path = child.unwrap().path();
            let name = path.strip_prefix(root).unwrap().display();
            if let Ok(target) = fs::read_link(&path) {
                words.push(format!("{name}>{}", target.display()));
            } else if path.is_dir() {
                words.push(format!("{name}/"));
                pending.push(path);
            } else {
                words.push(format!("{name}={}", fs::read_to_string(&path).unwrap()));
            }
        }
    }
    words.sort();
    words.join(" ")
}

#[track_caller]
fn assert_flattens(layers: &[&str], expected: &str) {
    let home = Home::new();
    assert_eq!(listing(unpack(&home, layers).unwrap().root()), expected);
}

fn whiteouts_hide_only_lower_layers() {
    let lower = "f a/old 1; f a/sub/old 2; f b 3";
    assert_flattens(&[lower, "f .wh.a; f .wh.absent; f absent/.wh.x"], "b=3");
    assert_flattens(&[lower, "f a/.wh..wh..opq; f a/new 4"], "a/ a/new=4 b=3");
    assert_flattens(&[lower, "f a/sub/new 4; f a/.wh..wh..opq"], "a/ a/sub/ a/sub/new=4 b=3");
    assert_flattens(&[lower, "f b 4; f .wh.b; f a/new 5; f .wh.a"], "a/ a/new=5 b=4");
    assert_flattens(&[lower, "f .wh..wh..opq", "f a/old 6"], "a/ a/old=6");
}

fn types_change_and_hard_links_keep_their_content() {
    assert_flattens(&["f a/x 1; f b 2; s c a", "f a 3; d b; d c; f c/y 4"], "a=3 b/ c/ c/y=4");
    assert_flattens(&["f a 1; h b a", "h c /b; f a 2"], "a=2 b=1 c=1");
    assert_flattens(&["f a 1; f b 2", "c a; h b a"], "");
    assert_flattens(&["f a/x 1; d b; s a b; f a/y 2"], "a>b b/ b/y=2");
}

fn modes_times_and_owners_are_kept() {
    let home = Home::new();
    let lower = "d tmp - 1777; d data - 500 999; f data/secret x 0 7; f su x 6755; h twin data/secret; p pipe; \
                 s link data; d old - 755 5; f .profile x 640";
    let image = unpack(&home, &[lower, "f data/later x; f .wh.old; f old/x x"]).unwrap();
    let metadata = |name| fs::symlink_metadata(image.root().join(name)).unwrap();
    let modes =
        ["tmp", "data", "data/secret", "su", ".profile", "old"].map(|name| metadata(name).mode() & 0o7777);
    assert_eq!(modes, [0o1777, 0o700, 0o400, 0o755, 0o640, 0o755]);
    assert_eq!(["data", "su", "link", "pipe"].map(|name| metadata(name).mtime() as u64), [MTIME; 4]);
    assert_eq!(metadata("twin").ino(), metadata("data/secret").ino());
    assert!(metadata("pipe").file_type().is_fifo());
    let owners =
        ["/data/", "link", "/twin", "/data/later", "/old", "/", "/absent"].map(|path| image.owner(path));
    let (data, root) = (Some((999, 1998)), Some((0, 0)));
    assert_eq!(owners, [data, data, Some((7, 14)), root, root, root, None]);
}

fn links_are_followed_inside_the_root() {
    let home = Home::new();
    let entries =
        "f usr/bin/dash x; s bin usr/bin; s bin/sh /bin/dash; s up ../../..; s loop loop; s host /etc";
    let image = unpack(&home, &[entries]).unwrap();
    for path in ["/bin/sh", "up/bin/../bin/sh", "/../usr/./bin/dash"] {
        assert_eq!(image.resolve(path), Some(image.root().join("usr/bin/dash")), "{path}");
    }
    for path in ["/loop", "/host/passwd", "/bin/sh/..", "/absent/.."] {
        assert_eq!(image.resolve(path), None, "{path}");
    }
}

fn no_entry_reaches_outside() {
    let home = Home::new();
    home.write("out/victim", "intact");
    let state = || home.shell("stat -c '%n %a %h %y %z' out out/*; cat out/victim");
    let before = state();
    // The root is six folders below the home while it is unpacked.
    for out in [home.path("out").to_str().unwrap(), "../../../../../../out"] {
        let harmless = [
            format!("s l {out} | f l/victim x; f l/new x; d l/sub"),
            format!("s l {out}/victim | f l x"),
            format!("s l {out} | d l - 700"),
            format!("s l {out} | f l/.wh.victim"),
            format!("s l {out} | f l/.wh..wh..opq"),
            format!("s l {out} | f .wh.l"),
            format!("s l {out} | c l/victim"),
            format!("s l {out}/victim; h copy l; f copy x"),
            format!("f l/a x; s l {out}; f l/victim x"),
        ];
        for layers in harmless {
            unpack(&home, &layers.split('|').collect::<Vec<_>>()).unwrap();
            assert_eq!(state(), before, "{layers}");
        }
        let refused = [
            format!("h copy {out}/victim"),
            format!("s l {out}; h copy l/victim"),
            format!("s . {out}; f victim x"),
            "f ../../../../../../out/victim x".to_owned(),
            "f .wh...".to_owned(),
            "f a/.wh..".to_owned(),
        ];
        for entries in refused {
            let error = unpack(&home, &[&entries]).unwrap_err().to_string();
            assert!(error.contains("layer 1 of 1: entry "), "{error}");
            assert_eq!(state(), before, "{entries}");
        }
    }
    assert_flattens(&["f /etc/x 1"], "etc/ etc/x=1");
}

fn faulty_entries_are_refused() {
    let home = Home::new();
    let faulty = [
        (layer("f a x; f a/b x"), "entry \"a/b\""),
        (layer("s a a; f a/b x"), "symbolic links"),
        (layer("d a; h b a"), "no file of the image"),
        (layer("f a/b x; h a a/b"), "no file of the image"),
        (layer("V volume"), "the tar type 'V' is not supported"),
        (layer_of_file(&"n".repeat(5 << 20), b""), "larger than 4 MiB"),
        (layer_of_file("cut", &[1; 9000])[..5000].to_vec(), "damaged"),
        (layer_of_file("cut", &[1; 9000])[..512 + 8999].to_vec(), "ends within its last entry"),
        (noise(2000), "not a tar archive"),
    ];
    for (bytes, expected) in faulty {
        Layout::new(home.path("layout")).add("it", &[bytes]);
        let outcome = home.local("oci:layout");
        assert!(!outcome.fails_with(expected).contains(char::is_control));
    }
    assert_eq!((home.cached("unpacked"), home.cached("partial")), (0, 0));
}

fn a_layer_may_lack_its_final_padding() {
    let home = Home::new();
    Layout::new(home.path("layout")).add("it", &[layer_of_file("last", b"whole")[..512 + 5].to_vec()]);
    assert_eq!(listing(home.obtain("oci:layout").unwrap().root()), "last=whole");
}

fn configuration_and_users_are_read() {
    let home = Home::new();
    let layers = [
        layer_of_file(
            "etc/passwd",
            b"# users\nroot:x:0:0::/root:/bin/sh\nbroken\ndb:x:999:998::/var/db:/bin/sh\n",
        ),
        layer_of_file("etc/group", b"root:x:0:\nstaff:x:50:db\n"),
    ];
    let mut document = config(&layers);
    document["config"] = json!({
        "Entrypoint": null, "Cmd": ["run"], "Env": ["A=b=c"], "User": "", "WorkingDir": "/w", "StopSignal": "SIGINT",
        "Volumes": {"/data": {}}, "ExposedPorts": {"53/udp": {}, "443/tcp": {}, "80": {}, "7-8/tcp": {}},
        "Healthcheck": {"Test": ["CMD", "true"], "Timeout": 2_000_000_000, "Interval": 0},
    });
    let mut layout = Layout::new(home.path("layout"));
    layout.name("it", layout.manifest(&document, &layers));
    let image = home.obtain("oci:layout").unwrap();
    assert_eq!(
        format!("{:?}", image.config()),
        "Config { entrypoint: [], cmd: [\"run\"], env: [(\"A\", \"b=c\")], user: None, working_dir: Some(\"/w\"), \
         stop_signal: Some(\"SIGINT\"), volumes: [\"/data\"], exposed_ports: [7, 8, 80, 443], healthcheck: \
         Some(Healthcheck { test: [\"CMD\", \"true\"], interval: None, timeout: Some(2s), start_period: None, \
         start_interval: None, retries: None }) }"
    );
    for (spec, expected) in [
        ("", (0, 0, Some("root"), "/root")),
        ("db", (999, 998, Some("db"), "/var/db")),
        ("999", (999, 998, Some("db"), "/var/db")),
        ("db:staff", (999, 50, Some("db"), "/var/db")),
        ("1234", (1234, 0, None, "/")),
        ("1234:77", (1234, 77, None, "/")),
    ] {
        let user = image.user(spec).unwrap();
        assert_eq!((user.uid, user.gid, user.name.as_deref(), &*user.home), expected, "{spec}");
    }
    assert!(image.user("broken").unwrap_err().to_string().contains("no user \"broken\""));
    assert!(image.user("db:wheel").unwrap_err().to_string().contains("no group \"wheel\""));
}

/// The entries of a well-formed layer below `folder`. Three names make layers collide often.
fn random_entries(folder: &str, random: &mut impl Iterator<Item = u8>, entries: &mut Vec<String>) {
    for name in ["a", "b", "c"] {
        let (path, value) = (format!("{folder}{name}"), random.next().unwrap());
        match random.next().unwrap() % 10 {
            0..4 if folder.len() < 6 => {
                entries.push(format!("d {path} - 7{:02o}", value % 64));
                let opaque = format!("f {path}/.wh..wh..opq");
                entries.extend((value % 8 == 0).then(|| opaque.clone()));
                random_entries(&format!("{path}/"), random, entries);
                entries.extend((value % 8 == 1).then_some(opaque));
            }
            0..5 => entries.push(format!("f {path} {value} 6{:02o}", value % 64)),
            5 => entries.push(format!("s {path} ../{name}")),
            6 => entries.push(format!("f {folder}.wh.{name}")),
            7 => {
                let file = entries.iter().rfind(|entry| entry.starts_with("f ") && !entry.contains(".wh."));
                entries.extend(file.map(|file| format!("h {path} {}", file.split(' ').nth(1).unwrap())));
            }
            _ => {}
        }
    }
}

fn random_layers_unpack_as_with_umoci() {
    let home = Home::new();
    let mut random = noise(100_000).into_iter();
    // Each case has its own folder in one image, which is much faster than an image for each.
    let mut layers = BTreeMap::<usize, Vec<String>>::new();
    for (case, depth) in (0..100).flat_map(|case| (0..4).map(move |depth| (case, depth))) {
        let entries = layers.entry(depth).or_default();
        entries.push(format!("d {case:x}"));
        random_entries(&format!("{case:x}/"), &mut random, entries);
    }
    let layers: Vec<String> = layers.values().map(|entries| entries.join(";")).collect();
    let image = unpack(&home, &layers.iter().map(String::as_str).collect::<Vec<_>>()).unwrap();
    home.shell("umoci raw unpack --rootless --image layout:it theirs");
    let describe = |root: &Path| {
        let find = format!("cd '{}'; find . -mindepth 1 -printf '%p %y %m %n %T@\\n' | sort", root.display());
        format!("{}{}", home.shell(&find), listing(root).replace(' ', "\n"))
    };
    let (ours, theirs) = (describe(image.root()), describe(&home.path("theirs")));
    assert_eq!(ours.lines().zip(theirs.lines()).find(|(ours, theirs)| ours != theirs), None);
    assert!(ours.len() == theirs.len() && ours.lines().count() > 1000);
}
