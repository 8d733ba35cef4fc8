#!/bin/sh
# Builds and checks the Java SDK without network access. Usage: check.sh build|test|checkstyle [MAVEN_OPTION...]
# `build` writes into the directory $SDK_JAVA_BUILD, and `test` runs the JUnit tests that `build` has compiled.
set -eu
[ -z "${SDK_JAVA_BUILD-}" ] || SDK_JAVA_BUILD=$(realpath -m "$SDK_JAVA_BUILD")
cd "$(dirname "$0")/../../.."
build=${SDK_JAVA_BUILD:-$PWD/build/sdk/java}
# These programs run for seconds, so the optimizing compiler and a parallel collector only cost CPU time.
short_run='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'

maven() {
  MAVEN_OPTS=$short_run mvn --batch-mode --no-transfer-progress --offline -Daether.offline.protocols=file \
    --file client/java/pom.xml --settings client/java/debian-settings.xml \
    -Dmaven.repo.local="$build/repository" -Dholdfast.target="$build/target" "$@"
}

# The test of virtual threads needs JDK 21. The package's other dependencies serve only graphical programs.
find_java_21() {
  [ -z "${SDK_JAVA_21-}" ] || return 0
  if [ ! -x "$build/jdk21/bin/java" ]; then
    command -v micromamba >/dev/null || return 0
    rm -rf "$build/jdk21"
    micromamba create -y -q -p "$build/jdk21" --override-channels -c conda-forge --no-deps openjdk=21 libzlib
  fi
  export SDK_JAVA_21="$build/jdk21/bin/java"
}

check=${1-}
[ $# -eq 0 ] || shift
case $check in
  build)
    rm -rf "$build/target" "${build:?}/lib" "$build/programs" "$build/classes.jsa"
    # PackageTest builds the jars with the sources and the Javadoc.
    maven --quiet -DskipTests -Dmaven.source.skip -Dmaven.javadoc.skip package "$@"
    mkdir "$build/lib"
    cp "$build"/target/holdfast-client-*.jar /usr/share/java/jackson-core.jar /usr/share/java/okhttp.jar \
      /usr/share/java/okio.jar "$build/lib"
    javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -Xlint:all -Werror -encoding UTF-8 -cp "$build/lib/*" \
      -d "$build/programs" tests/sdk/java/*.java examples/orders/*.java
    # The scenarios start the adapter hundreds of times. An archive of its classes saves much of each start, and
    # requires a class path of only jars.
    jar -J-XX:TieredStopAtLevel=1 --create --file "$build/lib/programs.jar" -C "$build/programs" .
    java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:ArchiveClassesAtExit="$build/classes.jsa" -Xlog:disable \
      -cp "$build/lib/*" Training >/dev/null || echo "cannot archive the classes of the adapter" >&2
    ;;
  test)
    rm -rf "$build/target/surefire-reports"
    find_java_21
    maven surefire:test "$@"
    python3 tests/run_suite.py junit "$build/target/surefire-reports"
    ;;
  checkstyle)
    JAVA_ARGS=$short_run checkstyle -c client/java/checkstyle.xml client/java/src tests/sdk/java examples/orders
    ;;
  *)
    echo "usage: $0 build|test|checkstyle [MAVEN_OPTION...]" >&2
    exit 2
    ;;
esac
