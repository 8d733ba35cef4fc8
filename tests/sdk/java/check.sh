#!/bin/sh
# Builds and checks the Java SDK. Usage: check.sh CHECK [MAVEN_OPTION...]
#   build            builds the SDK, its tests and the adapter in the directory $SDK_JAVA_BUILD
#   checkstyle       runs the linter
# The other checks need that build:
#   test             runs the JUnit tests
#   spring, grpc     run the application in the folder of that name
set -eu
[ -z "${SDK_JAVA_BUILD-}" ] || SDK_JAVA_BUILD=$(realpath -m "$SDK_JAVA_BUILD")
cd "$(dirname "$0")/../../.."
build=${SDK_JAVA_BUILD:-$PWD/build/sdk/java}
project=client/java
dependency_plugin=org.apache.maven.plugins:maven-dependency-plugin:3.11.0
# These programs run for seconds, so the optimizing compiler and a parallel collector only cost CPU time.
short_run='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
# Unlike --quiet, this option shows the warnings that fail the build.
quiet=-Dorg.slf4j.simpleLogger.defaultLogLevel=warn

maven() {
  MAVEN_OPTS="$short_run ${MAVEN_OPTS-}" mvn --batch-mode --no-transfer-progress --file "$project/pom.xml" \
    -Dholdfast.target="$build/target" "$@"
}

build_programs() {
  # PackageTest builds the jars with the sources and the Javadoc.
  maven "$quiet" -DskipTests -Dmaven.source.skip -Dmaven.javadoc.skip "$@" package \
    "$dependency_plugin:copy-dependencies" -DoutputDirectory="$build/lib" \
    -DincludeGroupIds=tools.jackson.core,com.squareup.okhttp3,com.squareup.okio,org.jetbrains
  cp "$build"/target/holdfast-client-*.jar "$build/lib"
  javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -Xlint:all -Werror -cp "$build/lib/*" \
    -d "$build/programs" tests/sdk/java/*.java examples/orders/*.java
  # The scenarios start the adapter hundreds of times. An archive of its classes saves much of each start, and
  # requires a class path of only jars.
  jar -J-XX:TieredStopAtLevel=1 --create --file "$build/lib/programs.jar" -C "$build/programs" .
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:ArchiveClassesAtExit="$build/classes.jsa" -Xlog:disable \
    -cp "$build/lib/*" Training >/dev/null || echo "cannot archive the classes of the adapter" >&2
}

run_tests() {
  rm -rf "$build/target/surefire-reports"
  maven "$@"
  python3 tests/run_suite.py junit "$build/target/surefire-reports"
}

run_checkstyle() {
  project=tests/sdk/java/checkstyle
  maven --quiet validate "$dependency_plugin:build-classpath" -Dmdep.outputFile="$build/checkstyle.classpath"
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$(cat "$build/checkstyle.classpath")" \
    com.puppycrawl.tools.checkstyle.Main "$@"
}

# Selects the Maven project in the folder that has the name of the check.
use_application() {
  jar=$(echo "$build"/lib/holdfast-client-*.jar)
  project=tests/sdk/java/$check
  build=$build/$check
  rm -rf "$build"
}

check=${1-}
[ $# -eq 0 ] || shift
case $check in
  build)
    rm -rf "$build/target" "${build:?}/lib" "$build/programs" "$build/classes.jsa"
    build_programs -Dmaven.compiler.failOnWarning "$@"
    ;;
  checkstyle)
    # tests/style/unchecked.py sets the variable to list the files.
    "${CHECKSTYLE:-run_checkstyle}" -c client/java/checkstyle.xml client/java/src client/spring/src tests/sdk/java \
      tests/frameworks/java examples bench/compare
    ;;
  test) run_tests surefire:test "$@" ;;
  spring)
    use_application
    maven "$quiet" -Dholdfast.jar="$jar" -Dmaven.compiler.failOnWarning package "$@"
    java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -jar "$build/target/shop-1.jar"
    ;;
  grpc)
    use_application
    run_tests -Dholdfast.jar="$jar" -Dmaven.compiler.failOnWarning test "$@"
    ;;
  *)
    echo "usage: $0 build|checkstyle|test|spring|grpc [MAVEN_OPTION...]" >&2
    exit 2
    ;;
esac
