# shellcheck shell=bash
# Reads tests/labels.txt for scripts/test, scripts/test-presets and scripts/deps.

# select_labels TIER REGEX: sets the arrays labels, label_targets and label_packages for the labels that match REGEX.
# TIER is main, extended or all. Exits with status 2 if no label matches.
select_labels() {
  local line packages words known=()
  labels=() label_targets=() label_packages=()
  while IFS='|' read -r line packages; do
    read -ra words <<<"${line%%#*}"
    [[ ${#words[@]} -gt 0 && ($1 == all || $1 == "${words[1]}") ]] || continue
    known+=("${words[0]}")
    [[ ${words[0]} =~ $2 ]] || continue
    labels+=("${words[0]}")
    label_targets+=("${words[@]:2}")
    read -ra words <<<"$packages"
    label_packages+=("${words[@]}")
  done <"$(dirname "${BASH_SOURCE[0]}")/../tests/labels.txt"
  if [ ${#labels[@]} -eq 0 ]; then
    echo "$0: no test label matches \"$2\"$([ "$1" = all ] || echo " in the $1 tier"). Choose from: $(printf '%s\n' "${known[@]}" | sort -u | xargs)" >&2
    exit 2
  fi
}

# Prints a regular expression that matches exactly the selected labels.
selected_labels() { (IFS='|' && echo "^(${labels[*]})\$"); }
