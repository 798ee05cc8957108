# Shared by .ci/run and .ci/full. A failed step does not stop the later ones. `finish` repeats all failures and flaky
# tests, since only the end of a long log may be shown, and prints `N passed, N failed`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
exec </dev/null
export CI="${CI:-true}"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
touch "$scratch/report"
passed=0 failed=0 skipped=0

# Shows the command's output, and keeps it in $scratch/output.
capture() {
  printf '\n$ %s\n' "$*"
  "$@" 2>&1 | tee "$scratch/output"
}

count_failure() {
  failed=$((failed + 1))
  { printf '\nFAILED %s\n' "$*" && tail -n 40 "$scratch/output"; } >>"$scratch/report"
}

# Runs a command, and records a failure without stopping.
check() {
  capture "$@" || count_failure "$@"
}

# Starts a check beside the next steps. `await_check` waits for it, shows its output and records a failure.
start_check() {
  started=("$@")
  "$@" >"$scratch/started" 2>&1 &
  started_pid=$!
}

await_check() {
  local status=0
  wait "$started_pid" || status=$?
  printf '\n$ %s\n' "${started[*]}"
  tee "$scratch/output" <"$scratch/started"
  if ((status != 0)); then count_failure "${started[@]}"; fi
}

# Runs a command that later steps depend on, and stops if it fails.
require() {
  if capture "$@"; then return; fi
  count_failure "$@"
  finish
}

# Runs a test suite, and adds the counts from the summary of test/run.mjs to the totals.
suite() {
  local status=0 counts='^([0-9]+) passed, ([0-9]+) failed(, ([0-9]+) skipped)?$'
  capture "$@" || status=$?
  # npm may print notices after the summary.
  awk '/^Summary:$/ { lines = ""; next } { lines = lines $0 "\n" } /^[0-9]+ passed, / { summary = lines }
    END { printf "%s", summary }' "$scratch/output" >"$scratch/summary"
  if [[ ! $(tail -n 1 "$scratch/summary") =~ $counts ]] || ((status != 0 && BASH_REMATCH[2] == 0)); then
    count_failure "$@"
    return
  fi
  passed=$((passed + BASH_REMATCH[1]))
  failed=$((failed + BASH_REMATCH[2]))
  skipped=$((skipped + ${BASH_REMATCH[4]:-0}))
  sed '$d' "$scratch/summary" >>"$scratch/report"
}

finish() {
  printf '\nAll steps:\n'
  cat "$scratch/report"
  if ((skipped > 0)); then printf '%d skipped\n' "$skipped"; fi
  printf '%d passed, %d failed\n' "$passed" "$failed"
  exit $((failed > 0))
}
