# shellcheck shell=sh
# `mvn` reads this as its ~/.mavenrc. It makes Maven work offline with the user's repository and settings.

# shellcheck source=/dev/null
if [ -f "${SQUALL_MAVEN_RC:-}" ]; then . "$SQUALL_MAVEN_RC"; fi
MAVEN_OPTS="-Duser.home=${SQUALL_MAVEN_HOME:-$HOME} ${MAVEN_OPTS:-}"
set -- --offline "$@"
