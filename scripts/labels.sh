# shellcheck shell=bash
# Reads tests/labels.txt for scripts/test, scripts/test-presets and scripts/deps.

# select_labels TIERS REGEX: sets the arrays labels, label_targets and label_packages for the labels that match REGEX.
# TIERS is "all" or a list such as "main ci". Exits with status 2 if no label matches.
select_labels() {
  local line label tier targets packages words known=()
  local -A targets_of packages_of
  labels=() label_targets=() label_packages=()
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
    read -ra words <<<"${packages_of[$label]}" && label_packages+=("${words[@]}")
  done
  if [ ${#labels[@]} -eq 0 ]; then
    echo "$0: no test label matches \"$2\"$([ "$1" = all ] || echo " in the selected tiers"). Choose from: $(printf '%s\n' "${known[@]}" | sort | xargs)" >&2
    exit 2
  fi
}

# Prints a regular expression that matches exactly the selected labels.
selected_labels() { (IFS='|' && echo "^(${labels[*]})\$"); }
