# shellcheck shell=bash
# Reads tests/labels.txt for scripts/test, scripts/test-presets and scripts/deps.

# The toolchains that Debian has only in older versions. A label requests one with a package such as @go.
declare -A labels_needing
declare -A toolchain_names=([go]=Go [java]=Java [mvn]=Maven [node]=Node.js [python3]=Python)
declare -A toolchain_minimums=([go]=1.27 [java]=25 [mvn]=3.10 [node]=26 [python3]=3.15)

# select_labels TIERS REGEX: sets the arrays labels, label_targets and label_packages for the labels that match REGEX,
# and labels_needing, which lists the labels that need each toolchain.
# TIERS is "all" or a list such as "main ci". Exits with status 2 if no label matches.
select_labels() {
  local line label tier targets packages package words known=()
  local -A targets_of packages_of
  labels=() label_targets=() label_packages=() labels_needing=()
  while IFS='|' read -r line packages; do
    read -r label tier targets <<<"${line%%#*}"
    [[ -n $label ]] || continue
    [[ $targets != @* ]] || packages=${packages_of[${targets#@}]} targets=${targets_of[${targets#@}]}
    [[ -v targets_of[$label] || ($1 != all && " $1 " != *" $tier "*) ]] || known+=("$label")
    targets_of[$label]+=" $targets" packages_of[$label]+=" $packages"
  done <"$(dirname "${BASH_SOURCE[0]}")/../tests/labels.txt"

  for label in "${known[@]}"; do
    [[ $label =~ $2 ]] || continue
    labels+=("$label")
    read -ra words <<<"${targets_of[$label]}" && label_targets+=("${words[@]}")
    for package in ${packages_of[$label]}; do
      if [[ $package == @* ]]; then labels_needing[${package#@}]+=" $label"; else label_packages+=("$package"); fi
    done
  done
  if [ ${#labels[@]} -eq 0 ]; then
    echo "$0: no test label matches \"$2\"$([ "$1" = all ] || echo " in the selected tiers"). Choose from: $(printf '%s\n' "${known[@]}" | sort | xargs)" >&2
    exit 2
  fi
}

# Prints a regular expression that matches exactly the selected labels.
selected_labels() { (IFS='|' && echo "^(${labels[*]})\$"); }

# toolchain_version PROGRAM: prints nothing if PATH lacks the program.
toolchain_version() {
  case $1 in
    # In a module, Go switches to the needed version if GOTOOLCHAIN allows that.
    go) env -C "$(dirname "${BASH_SOURCE[0]}")/../tests/go" go env GOVERSION || go env GOVERSION ;;
    java) javac --version ;;
    mvn) mvn --batch-mode --version ;;
    *) "$1" --version ;;
  esac 2>/dev/null | sed -En '1s/^[^0-9]*([0-9.]+).*/\1/p' || true
}

# Exits with status 1 if the selected labels need newer toolchains than those in PATH.
check_toolchains() {
  local program name needed found problems=()
  for program in "${!labels_needing[@]}"; do
    name=${toolchain_names[$program]} needed=${toolchain_minimums[$program]} found=$(toolchain_version "$program")
    [[ -z $found ]] || ! sort -CV <<<"$needed"$'\n'"$found" || continue
    [[ -n $found ]] && found="$name $found" || found="no $name"
    problems+=("the labels${labels_needing[$program]} need $name $needed or later, but PATH has $found.")
  done
  [ ${#problems[@]} -gt 0 ] || return 0
  printf '%s\n' "${problems[@]/#/$0: }" >&2
  echo "Install these versions, or run scripts/test without options, which needs only GCC and CMake." >&2
  exit 1
}
