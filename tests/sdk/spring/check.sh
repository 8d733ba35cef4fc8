#!/bin/sh
# Checks the Spring Boot starter. Usage: check.sh CHECK BOOT JAVA [MAVEN_OPTION...]
#   CHECK  test runs the starter's JUnit tests, and example runs the example's fat jar in shop_test.py
#   BOOT   3 or 4. The starter itself is always compiled with Boot 3, because users get one jar.
#   JAVA   the version that runs the example, or default
set -eu
[ $# -ge 3 ] || { sed -n '2,5s/^# //p' "$0" >&2 && exit 2; }
check=$1 boot=$2 java=$3
shift 3
cd "$(dirname "$0")/../../.."
build=$(realpath -m "${SDK_SPRING_BUILD:-build/sdk/spring}")/$check-$boot-$java
case $boot in
  3) boot=3.5.16 cloud=2025.0.0 ;;
  *) boot=4.2.1 cloud=2026.0.1 ;;
esac

maven() {
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS-}" mvn --batch-mode --no-transfer-progress \
    --file tests/sdk/spring/pom.xml -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
    -Dholdfast.target="$build/\${project.artifactId}" -Dmaven.source.skip -Dmaven.javadoc.skip "$@"
}

rm -rf "$build"
if [ "$check" = test ]; then
  # Compiling with the other version finds the classes that have moved, also on paths that no test takes.
  [ "${boot%%.*}" = 3 ] || maven --projects '!:shop' -Dstarter.boot.version=$boot -Dstarter.cloud.version=$cloud compile
  rm -rf "$build/holdfast-spring-boot-starter"
  maven --projects '!:shop' -Dmaven.compiler.failOnWarning compile
  # The SDK's own tests have their own check.
  maven --projects '!:shop' -Dstarter.boot.version=$boot -Dstarter.cloud.version=$cloud -Dmaven.main.skip \
    -Dtest='holdfast/spring/*Test' -Dsurefire.failIfNoSpecifiedTests=false -DfailIfNoTests=false test "$@"
  python3 tests/run_suite.py junit "$build/holdfast-spring-boot-starter/surefire-reports"
else
  maven -Dboot.version=$boot -Dcloud.version=$cloud -Dmaven.test.skip package "$@"
  if [ "$java" != default ]; then
    jdk=$(tests/toolchain --no-deps "openjdk=$java" libzlib)
    PATH=$jdk/lib/jvm/bin:$PATH
  fi
  cd tests/sdk/spring
  SHOP_JAR=$build/shop/shop-1.jar PYTHONPATH=../../cluster /usr/bin/python3 -B ../../run_unittest.py shop_test
fi
