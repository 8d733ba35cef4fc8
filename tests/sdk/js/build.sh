#!/bin/sh
# Usage: build.sh DIRECTORY
# Packs the SDK, and installs the packed file in an application that contains the adapter, the tests and the example.
#   DIRECTORY/tools    the development dependencies
#   DIRECTORY/mocks    the libraries that the tests combine with the SDK
#   DIRECTORY/package  a copy of client/js, with the compiler's output and the packed file
#   DIRECTORY/app      the application
set -eu
root=$(cd "$(dirname "$0")/../../.." && pwd)
mkdir -p "${1:?usage: build.sh DIRECTORY}"
cd "$1"
export npm_config_update_notifier=false npm_config_loglevel=warn

cmake -DSOURCE="$root/client/js" -DMODULES="$PWD/tools" -P "$root/cmake/NpmInstall.cmake"
cmake -DSOURCE="$root/tests/sdk/js" -DMODULES="$PWD/mocks" -P "$root/cmake/NpmInstall.cmake"
echo 'export default (name) => import(name);' > mocks/import.mjs
rm -rf package app
mkdir package app
(cd "$root/client/js" && cp -R src LICENSE README.md ./*.json eslint.config.mjs "$OLDPWD/package")
ln -s ../tools/node_modules package/node_modules
(cd package && npm pack)

cp "$root"/tests/sdk/js/*.mjs "$root/tests/sdk/routing_cases.json" "$root/examples/orders/orders.mjs" "$root/LICENSE" app
echo '{"private": true}' > app/package.json
cd app
npm install --offline --no-audit --no-fund ../package/holdfast-*.tgz
