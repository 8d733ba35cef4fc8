#!/bin/sh
# Builds and checks the Java SDK. Usage: check.sh CHECK [MAVEN_OPTION...]
#   build            builds the SDK, its tests and the adapter in the directory $SDK_JAVA_BUILD
#   checkstyle       runs the linter
# The other checks need that build:
#   test             runs the JUnit tests
#   oldest, okhttp4  run the same classes with Java 17 and older libraries
#   spring, grpc     run the application in the folder of that name
set -eu
[ -z "${SDK_JAVA_BUILD-}" ] || SDK_JAVA_BUILD=$(realpath -m "$SDK_JAVA_BUILD")
cd "$(dirname "$0")/../../.."
build=${SDK_JAVA_BUILD:-$PWD/build/sdk/java}
project=client/java
# These programs run for seconds, so the optimizing compiler and a parallel collector only cost CPU time.
short_run='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
# Unlike --quiet, this option shows the warnings that fail the build.
quiet=-Dorg.slf4j.simpleLogger.defaultLogLevel=warn

maven() {
  MAVEN_OPTS="$short_run ${MAVEN_OPTS-}" mvn --batch-mode --no-transfer-progress --file "$project/pom.xml" \
    -Dholdfast.target="$build/target" "$@"
}

# The package's other dependencies serve only graphical programs.
install_jdk() {
  prefix=$(tests/toolchain --no-deps "openjdk=$1" libzlib) || return
  echo "$prefix/lib/jvm"
}

# Maven keeps the CAs of the default JDK, which a proxy or a mirror may need.
use_jdk() {
  default_jdk=${JAVA_HOME:-$(dirname "$(realpath "$(command -v java)")")/..}
  export MAVEN_OPTS="-Djavax.net.ssl.trustStore=$default_jdk/lib/security/cacerts ${MAVEN_OPTS-}"
  JAVA_HOME=$(install_jdk "$1") || exit
  export JAVA_HOME PATH="$JAVA_HOME/bin:$PATH"
}

build_programs() {
  # PackageTest builds the jars with the sources and the Javadoc.
  maven "$quiet" -DskipTests -Dmaven.source.skip -Dmaven.javadoc.skip "$@" package \
    org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies -DoutputDirectory="$build/lib" \
    -DincludeGroupIds=com.fasterxml.jackson.core,com.squareup.okhttp3,com.squareup.okio,org.jetbrains
  cp "$build"/target/holdfast-client-*.jar "$build/lib"
  javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -Xlint:all -Werror -encoding UTF-8 -cp "$build/lib/*" \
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

# The test of virtual threads needs JDK 21, and is skipped without it.
run_sdk_tests() {
  if [ -z "${SDK_JAVA_21-}" ]; then
    if jdk=$(install_jdk 21); then export SDK_JAVA_21="$jdk/bin/java"; else [ $? -eq 77 ]; fi
  fi
  run_tests surefire:test "$@"
}

# Checks that the SDK compiles with other versions, and then tests the classes of `build` with these versions, because
# users combine one jar with any of them.
test_with_versions() {
  classes=$build/target/classes
  build=$build/$check
  rm -rf "$build"
  maven "$quiet" compile "$@"
  rm -r "$build/target/classes"
  cp -r "$classes" "$build/target"
  build_programs -Dmaven.main.skip "$@"
  (cd tests/sdk && SDK=java SDK_JAVA_BUILD=$build PYTHONPATH=../cluster /usr/bin/python3 ../run_unittest.py calls_test)
  run_sdk_tests "$@"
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
    JAVA_ARGS=$short_run checkstyle -c client/java/checkstyle.xml client/java/src client/spring/src tests/sdk/java \
      tests/frameworks/java examples bench/compare
    ;;
  test) run_sdk_tests "$@" ;;
  oldest)
    use_jdk 17
    test_with_versions -Dokhttp.artifact=okhttp -Dokhttp.version=3.13.1 -Djunit.version=5.9.2 -Djackson.version=2.14.1 "$@"
    ;;
  okhttp4)
    use_jdk 17
    test_with_versions -Dokhttp.artifact=okhttp -Dokhttp.version=4.12.0 -Djunit.version=5.14.5 \
      -Dtest=OkHttpTest,ModuleTest,ExtensionTest "$@"
    ;;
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
    echo "usage: $0 build|checkstyle|test|oldest|okhttp4|spring|grpc [MAVEN_OPTION...]" >&2
    exit 2
    ;;
esac
