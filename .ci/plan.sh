# shellcheck disable=SC2034 # .ci/run reads the variables
# Decides which suites run. Source it from the repository root, with `mode` set to "changes", "core", "all" or "soak", and
# the array `requested` set to the names that follow "soak". It sets `names`, `command_of`, `needs_of`, `selected` and `reason`.
names=()
declare -A command_of=() needs_of=() when_of=() selected=()

suite() { # suite NAME NEEDS COMMAND WHEN…
  names+=("$1")
  needs_of[$1]="$2" command_of[$1]="$3" when_of[$1]="${*:4}"
  [[ $4 == always || $4 == soak || $3 != */* ]] || when_of[$1]+=" ${3%/*}"
}

matches() { # matches PATH "PATTERN…"
  local pattern patterns
  read -ra patterns <<<"$2"
  # shellcheck disable=SC2053
  for pattern in "${patterns[@]}"; do [[ $1 != $pattern && $1 != $pattern/* ]] || return 0; done
  return 1
}

select_all() { # select_all REASON
  local name
  reason="all suites, because $1"
  for name in "${names[@]}"; do [[ ${when_of[$name]} == soak && $mode != soak ]] || selected[$name]=1; done
}

select_requested() {
  local name
  reason="the requested suites"
  for name in "${requested[@]}"; do
    [[ -n $name && -v command_of[$name] ]] || { echo "unknown suite '$name'; the suites are: ${names[*]}" >&2 && exit 2; }
    selected[$name]=1
  done
}

select_core() {
  local name
  reason="the core suites"
  for name in "${names[@]}"; do [[ ${when_of[$name]} != always && " ${core[*]} " != *" $name "* ]] || selected[$name]=1; done
}

# A fresh clone is level with its upstream branch, which says nothing about the commits that have been tested.
find_base() {
  local base
  if [ -n "${CI_BASE:-}" ]; then
    git rev-parse --quiet --verify "$CI_BASE^{commit}"
  else
    base="$(git merge-base HEAD '@{upstream}' 2>/dev/null)" && ! git diff --quiet "$base" -- && echo "$base"
  fi
}

select_affected() {
  local base changes path name known
  base="$(find_base)" || { select_all "CI_BASE is not a commit"; return; }
  changes="$(git diff --name-only --no-renames "$base" -- && git ls-files --others --exclude-standard)" ||
    { select_all "Git cannot list the changes"; return; }
  reason="the suites that the changes since ${base:0:8} can affect"
  for name in "${names[@]}"; do [ "${when_of[$name]}" != always ] || selected[$name]=1; done
  [ -n "$changes" ] || return 0
  while read -r path; do
    known=false
    for name in "${names[@]}"; do
      if [[ ${when_of[$name]} != @(always|soak) ]] && matches "$path" "${when_of[$name]}"; then selected[$name]=1 known=true; fi
    done
    if matches "$path" "${shared[*]}" || ! { $known || matches "$path" "${independent[*]}"; }; then
      select_all "$path has changed"
      return
    fi
  done <<<"$changes"
}

print_plan() {
  local name action
  for name in "${names[@]}"; do
    if [[ -v selected[$name] ]]; then action=run; else action=skip; fi
    printf '%-4s  %-17s  %s\n' "$action" "$name" "${command_of[$name]}"
  done
}

if [[ $mode == changes && -z ${CI_BASE:-} ]] && ! find_base >/dev/null; then mode=core; fi
set -f # the table's patterns must also match files that were deleted
. .ci/suites.sh
set +f
if [ "${#requested[@]}" -gt 0 ]; then
  select_requested
elif [ "$mode" = core ]; then
  select_core
elif [ "$mode" = changes ]; then
  select_affected
else
  select_all "the mode is '$mode'"
fi
