//! Taking and building images with Buildah, and with scripts that stand in for Docker.

use std::fs;
use std::os::unix::fs::MetadataExt;

use squall_testing::{Test, tests};

use crate::process::Home;
use crate::sources::save_old;

pub fn all() -> Vec<Test> {
    let mut all =
        Vec::from(tests![an_engine_exports_each_id_once, without_a_builder_the_printed_commands_work]);
    all.extend(tests![buildah_builds_and_rebuilds].map(|test| {
        let is_root = || fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0);
        test.needs_program("buildah", "buildah").needs(move || (!is_root()).then(|| "needs root".to_owned()))
    }));
    all
}

/// Like Docker's containerd store, it has ids that are not the digests of configurations.
const DOCKER: &str = r#"printf '[%s]' "$@" >>calls; echo >>calls
case "$1 $2" in
  "image inspect") [ "$5" = app:1 ] && echo "sha256:$(sha256sum <saved.tar | cut -c1-64)" ;;
  "save --output") cp saved.tar "$3" ;;
  save*) cat saved.tar ;;
  build\ *) cat >input ;;
esac"#;

const NO_DAEMON: &str = "echo 'Cannot connect to the daemon' >&2; exit 1";

fn without_daemons() -> Home {
    let mut home = Home::new();
    for engine in ["docker", "podman", "buildah"] {
        home.install(engine, NO_DAEMON);
    }
    home.set("SQUALL_IMAGE_ENGINE", "");
    home
}

fn an_engine_exports_each_id_once() {
    let mut home = without_daemons();
    home.local("app:1").fails_with("it is not in SQUALL_IMAGES, a local Docker");
    home.install("podman", DOCKER);
    for name in ["first", "rebuilt"] {
        save_old(&home, "saved.tar", "app:1", name);
        assert_eq!([home.local("app:1").name(), home.local("docker.io/library/app:1").name()], [name; 2]);
    }
    assert_eq!(home.shell("grep -c save calls"), "2\n");
    home.local("app:2").fails_with("it is not in");
    home.set("SQUALL_IMAGE_ENGINE", "docker").local("app:1").fails_with("it is not in");
    home.set("SQUALL_IMAGE_ENGINE", "rkt").local("app:1").fails_with("not \"rkt\"");
}

fn without_a_builder_the_printed_commands_work() {
    let mut home = without_daemons();
    let dockerfile = "FROM scratch AS wanted\nLABEL a='%s $b'\n";
    home.set("INLINE", dockerfile).write("my app/file", "");
    let outcome = home.run("--build", "app:1");
    let (_, commands) = outcome.fails_with("Run these commands").split_once('\n').unwrap();

    save_old(&home, "saved.tar", "app:1", "built");
    home.install("docker", DOCKER);
    let found = home.shell(&format!("{commands}\nprintf %s \"$SQUALL_IMAGES\""));
    let context = home.path("my app").canonicalize().unwrap();
    let arguments = format!(
        "[--tag][app:1][--file][-][--build-arg][NAME=it's $HOME][--target][wanted][{}]",
        context.display()
    );
    assert_eq!(
        home.shell("head -n 1 calls; cat input; rm input"),
        format!("[build]{arguments}\n{dockerfile}")
    );

    assert_eq!(home.run("--build", "app:1").name(), "built");
    assert_eq!(
        home.shell("grep -e --load calls; cat input"),
        format!("[build][--load]{arguments}\n{dockerfile}")
    );

    home.install("docker", NO_DAEMON);
    assert_eq!(home.set("SQUALL_IMAGES", found).run("--build", "app:1").name(), "built");
}

fn buildah_builds_and_rebuilds() {
    let mut home = Home::new();
    let (graph, run) = (home.path("graph"), home.path("run"));
    home.write(
        "storage.conf",
        format!("[storage]\ndriver = \"vfs\"\ngraphroot = {graph:?}\nrunroot = {run:?}\n"),
    );
    home.set("CONTAINERS_STORAGE_CONF", home.path("storage.conf")).set("SQUALL_IMAGE_ENGINE", "buildah");
    let dockerfile = "FROM scratch AS wanted\nARG NAME\nENV GREETING=$NAME\nCOPY --chown=7:8 name /\n\
                      HEALTHCHECK --retries=4 CMD [\"true\"]\nFROM wanted\nCOPY absent /\n";
    home.write("my app/sub/Recipe", dockerfile);
    home.write("my app/name", "one");
    let built = home.set("DOCKERFILE", "sub/Recipe").run("--build", "app");
    assert_eq!(built.name(), "one");
    let hex = built.root().parent().unwrap().file_name().unwrap().to_str().unwrap();
    let image = home.cache().by_digest(&format!("sha256:{hex}")).unwrap().unwrap();
    assert!(image.config().env.contains(&("GREETING".into(), "it's $HOME".into())), "{:?}", image.config());
    assert_eq!(image.config().healthcheck.as_ref().unwrap().retries, Some(4));
    assert_eq!(image.owner("/name"), Some((7, 8)));
    let again = home.local("app");
    assert_eq!((again.root(), &*again.progress), (built.root(), ""));

    home.write("my app/name", "two");
    home.shell("buildah build --tag app --target wanted --file 'my app/sub/Recipe' 'my app'");
    assert_eq!(home.local("app").name(), "two");

    home.shell("rm 'my app/name'");
    assert!(home.run("--build", "app").fails_with("`buildah build` failed").contains("no such file"));
}
