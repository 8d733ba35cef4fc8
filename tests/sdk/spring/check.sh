#!/bin/sh
# Checks the Spring Boot starter. Usage: check.sh CHECK [MAVEN_OPTION...]
#   test     builds the starter and its example in the directory $SDK_SPRING_BUILD, and runs the starter's JUnit tests
#   example  runs the example's fat jar from that build in shop_test.py
set -eu
cd "$(dirname "$0")/../../.."
build=$(realpath -m "${SDK_SPRING_BUILD:-build/sdk/spring}")

check=${1-}
[ $# -eq 0 ] || shift
case $check in
  test)
    rm -rf "$build/holdfast-client" "$build/holdfast-spring-boot-starter" "$build/shop"
    # The SDK's own tests have their own check.
    MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS-}" mvn --batch-mode --no-transfer-progress \
      --file tests/sdk/spring/pom.xml -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
      -Dholdfast.target="$build/\${project.artifactId}" -Dmaven.source.skip -Dmaven.javadoc.skip \
      -Dmaven.compiler.failOnWarning -Dtest='holdfast/spring/*Test' -Dsurefire.failIfNoSpecifiedTests=false \
      -DfailIfNoTests=false package "$@"
    python3 tests/run_suite.py junit "$build/holdfast-spring-boot-starter/surefire-reports"
    ;;
  example)
    cd tests/sdk/spring
    SHOP_JAR=$build/shop/shop-1.jar PYTHONPATH=../../cluster python3 -B ../../run_unittest.py shop_test
    ;;
  *)
    echo "usage: $0 test|example [MAVEN_OPTION...]" >&2
    exit 2
    ;;
esac
