#!/bin/sh
# Builds the programs of these tests. Usage: build.sh DIRECTORY
set -eu
build=$(realpath -m "$1")
cd "$(dirname "$0")"

# These are the settings of tests/sdk/go/check.sh, so that the standard library is compiled only once.
export CGO_ENABLED=0 GOFLAGS=-buildvcs=false
go build -C go -ldflags=-s -o "$build/frameworks" .
# The benchmarks pin etcd's server, of which Debian and conda-forge have only version 3.4.
go build -C ../../bench/compare/sdk_loads -ldflags=-s -o "$build/etcd" go.etcd.io/etcd/server/v3

for program in Jetcd Orbitz Shop; do
  rm -rf "${build:?}/$program"
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS-}" mvn --batch-mode --quiet --file java/pom.xml \
    --activate-profiles $program validate org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
    -DoutputDirectory="$build/$program"
  javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp "$build/$program/*" -d "$build/$program" \
    java/$program.java java/State.java
done
