//! Names, layouts, archives and `SQUALL_IMAGES`.

use std::path::Path;

use serde_json::json;
use squall_image::Source;
use squall_testing::{Test, tests};

use crate::process::Home;
use crate::write::{ARCHITECTURE, Layout, config, digest, gzip, layer};

pub fn all() -> Vec<Test> {
    let mut all = Vec::from(tests![
        names_are_normalised_as_by_docker,
        a_layout_is_selected_by_name_and_platform,
        both_formats_of_docker_save_are_read,
        the_search_path_is_matched_by_recorded_names,
    ]);
    all.extend(
        tests![archives_of_skopeo_give_the_same_files].map(|test| test.needs_program("skopeo", "skopeo")),
    );
    all
}

fn names_are_normalised_as_by_docker() {
    let parse = |text: &str| Source::parse(text, Path::new("/base"));
    let sha = digest(b"");
    for (text, expected) in [
        ("postgres", "postgres:latest"),
        ("index.docker.io/library/postgres:15", "postgres:15"),
        ("docker.io/bitnami/redis:7.0", "bitnami/redis:7.0"),
        ("docker.io/a.b/c", "docker.io/a.b/c:latest"),
        ("localhost:5000/a__b/c--d", "localhost:5000/a__b/c--d:latest"),
        ("localhost:5000", "localhost:5000"),
        ("[::1]:5000/a:V_1", "[::1]:5000/a:V_1"),
        (&format!("ghcr.io/a/b:1@{sha}"), &format!("ghcr.io/a/b@{sha}")),
        ("oci:./images:docker.io/a/b:1", "oci:/base/images:docker.io/a/b:1"),
        ("docker-archive:/a.tar", "docker-archive:/a.tar"),
    ] {
        assert_eq!(parse(text).unwrap().to_string(), expected);
        assert_eq!(parse(expected), parse(text));
    }
    for text in [
        "",
        "Postgres",
        "a:",
        "a b",
        "-a",
        "a..b",
        "./a",
        "a/../b",
        "a@sha256:0",
        "https://a/b",
        "oci:",
        "-x.y/a",
    ] {
        assert!(parse(text).unwrap_err().to_string().starts_with(&format!("invalid image {text:?}: ")));
    }
}

fn a_layout_is_selected_by_name_and_platform() {
    let home = Home::new();
    let mut layout = Layout::new(home.path("layout"));
    layout.name("multi", layout.platforms(&["s390x", ARCHITECTURE]));
    assert_eq!(home.local("oci:layout").name(), ARCHITECTURE);
    layout.add("docker.io/library/app:2", &[layer("f name app")]);
    layout.name("foreign", layout.platforms(&["s390x", "riscv64"]));
    let mut windows = config(&[]);
    windows["os"] = json!("windows");
    layout.name("windows", layout.manifest(&windows, &[]));
    for name in ["docker.io/library/app:2", "app:2", "2"] {
        assert_eq!(home.local(&format!("oci:layout:{name}")).name(), "app");
    }
    home.local("oci:layout").fails_with("several images");
    home.local("oci:layout:3").fails_with("no image \"3\" in it; it has \"multi\", ");
    home.local("oci:layout:foreign")
        .fails_with("it is for linux/s390x, linux/riscv64, but this machine is linux/");
    home.local("oci:layout:windows").fails_with("it is for windows/");
    home.local("oci:absent").fails_with("oci:absent: cannot open it");
}

/// Writes the format of `docker save` before version 25, which stores a repeated layer as a link.
pub fn save_old(home: &Home, file: &str, tag: &str, name: &str) {
    let bytes = layer(&format!("f name {name}"));
    let config = config(&[bytes.clone(), bytes.clone()]).to_string();
    let config_name = format!("{}.json", &digest(config.as_bytes())[7..]);
    let manifest =
        json!([{"Config": config_name, "RepoTags": [tag], "Layers": ["1/layer.tar", "2/layer.tar"]}]);
    home.write(&format!("old/{config_name}"), config);
    home.write("old/1/layer.tar", bytes);
    home.write("old/manifest.json", manifest.to_string());
    home.shell(&format!("mkdir old/2; ln -s ../1/layer.tar old/2/; tar -C old -cf {file} .; rm -r old"));
}

fn both_formats_of_docker_save_are_read() {
    let home = Home::new();
    save_old(&home, "old.tar", "app:1", "old");
    assert_eq!(home.local("docker-archive:old.tar:app:1").name(), "old");

    let layers = [layer("f name new")];
    Layout::new(home.path("new")).add("2", &layers);
    let path = |bytes: &[u8]| format!("blobs/{}", digest(bytes).replace(':', "/"));
    let config = path(config(&layers).to_string().as_bytes());
    let manifest = json!([{"Config": config, "RepoTags": ["app:2"], "Layers": [path(&gzip(&layers[0]))]}]);
    home.write("new/manifest.json", manifest.to_string());
    home.shell("tar -C new -czf new.tgz .");
    let first = home.local("docker-archive:new.tgz");
    assert!(first.name() == "new" && first.progress.contains("decompressing"));
    assert_eq!(home.local("oci-archive:new.tgz:2").progress, "", "an unchanged archive is not read again");

    save_old(&home, "old.tar", "app:1", "two");
    assert_eq!(home.local("docker-archive:old.tar:app:1").name(), "two");
    home.write("a.zst", zstd::encode_all(&std::fs::read(home.path("old.tar")).unwrap()[..], 1).unwrap());
    assert_eq!(home.local("docker-archive:a.zst").name(), "two");

    home.write("export.tar", layer("f etc/passwd x"));
    home.local("docker-archive:export.tar").fails_with("not `docker export`");
    home.shell("tar -cf - old.tar | head -c 3000 > cut.tar");
    home.local("docker-archive:cut.tar").fails_with("cut off");
    home.write("a.xz", b"\xfd7zXZ\0 and more");
    home.local("docker-archive:a.xz").fails_with("xz is not supported");
}

fn the_search_path_is_matched_by_recorded_names() {
    let mut home = Home::new();
    let pinned = Layout::new(home.path("first")).add("docker.io/library/db:1", &[layer("f name first")]);
    Layout::new(home.path("all/layout")).add("localhost/built:latest", &[layer("f name built")]);
    save_old(&home, "all/db.tar", "db:1", "second");
    save_old(&home, "all/app.tar", "example.test/app:1", "app");
    home.write("all/another.tar", layer("f notes x"));
    home.write("all/README", "text");
    home.set("SQUALL_IMAGES", "first:all:");
    for (name, expected) in [
        ("db:1", "first"),
        (&format!("db@{pinned}"), "first"),
        ("built", "built"),
        ("example.test/app:1", "app"),
    ] {
        assert_eq!(home.local(name).name(), expected);
    }
    home.local("app:1").fails_with("image app:1: it is not in SQUALL_IMAGES");
    home.set("SQUALL_IMAGES", "typo:all").local("db:1").fails_with("typo in SQUALL_IMAGES: No such file");
    home.set("SQUALL_IMAGES", "all/another.tar").local("db:1").fails_with("no index.json or manifest.json");
}

fn archives_of_skopeo_give_the_same_files() {
    let source = Home::new();
    Layout::new(source.path("layout"))
        .add("it", &[layer("f name lower; f gone x"), layer("f name upper; f .wh.gone")]);
    for (flags, transport) in [("", "docker-archive"), ("--dest-compress-format zstd", "oci-archive")] {
        let target = format!("{transport}:{}:app:1", source.path(transport).display());
        source.shell(&format!("skopeo --insecure-policy copy {flags} oci:layout:it {target}"));
        let home = Home::new();
        let outcome = home.local(&target);
        assert!(outcome.name() == "upper" && !outcome.root().join("gone").exists());
    }
}
