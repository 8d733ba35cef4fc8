# shellcheck shell=bash
# Compares the versions of tools and Debian packages with cmake/minimum_versions.txt, for scripts/deps.

declare -A minimum_of candidate_of
while read -r name minimum package _; do
  [[ $package != scripts/* ]] || package=${name/GNU/GCC}
  [[ -z $name || $name == \#* ]] || minimum_of[$package]=$minimum
done <"$(dirname "${BASH_SOURCE[0]}")/../cmake/minimum_versions.txt"

# upstream_version VERSION: prints 1.10.0 for Debian's 1:1.10.0+ds-0.4, and 4.7 for 4.8+really4.7-1.
upstream_version() {
  local version=${1#*:}
  version=${version#*really}
  echo "${version%%[!0-9.]*}"
}

# is_too_old PACKAGE VERSION: false if the version is unknown, or if the package has no minimum.
is_too_old() { [[ -n $2 && -n ${minimum_of[$1]:-} ]] && ! sort -CV <<<"${minimum_of[$1]}"$'\n'"$2"; }

# describe_too_old PACKAGE VERSION
describe_too_old() { echo "$1 $2 is too old (needs ${minimum_of[$1]} or later)"; }

# check_tool NAME COMMAND...: prints a problem unless COMMAND reports at least the minimum version of NAME.
check_tool() {
  local version
  version=$("${@:2}" 2>/dev/null | sed -En '1s/^[^0-9]*([0-9.]+).*/\1/p') || true
  if [ -z "$version" ]; then
    echo "$1 is missing (needs ${minimum_of[$1]} or later)"
  elif is_too_old "$1" "$version"; then
    echo "$(describe_too_old "$1" "$version"): $(command -v "$2")"
  fi
}

# Prints the problems of the compiler and the CMake that the build would run. Clang uses the C++ library of g++.
check_build_tools() {
  local compiler
  read -ra compiler <<<"${CXX:-c++}"
  [[ ${CXX:-} != *clang* ]] || compiler=(g++)
  check_tool GCC "${compiler[@]}" -dumpversion
  check_tool CMake cmake --version
}

installed_version() { upstream_version "$(dpkg-query -W -f '${Version}\n' "$1" 2>/dev/null | tail -n 1)"; }

# read_candidates PACKAGE...: sets candidate_of to the versions that apt would install.
read_candidates() {
  local package version
  while read -r package version; do
    # shellcheck disable=SC2034 # scripts/deps reads the array.
    candidate_of[$package]=$(upstream_version "$version")
  done < <(LC_ALL=C apt-cache policy "$@" 2>/dev/null | awk -F '[: ]' '/^[^ ]/ { name = $1 } sub(/^ +Candidate: /, "") { print name, $0 }')
}
