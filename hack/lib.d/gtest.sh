# For hack/test: runs GoogleTest programs, alone or in shards with a control plane each, and counts their results.
# shellcheck shell=bash disable=SC2154  # the variables are those of hack/test

# programs DIR PATTERN: the test programs that the build in DIR makes (not what an older build left in its bin)
programs() {
  ninja -C "$1" -t targets all | sed -nE "s|^bin/($2): CXX_EXECUTABLE_LINKER.*|\1|p" | sort
}

# run_programs DIR PROGRAM...: one a core
run_programs() {
  local dir=$1 program
  shift
  (($#)) || fail "the build in $dir has no program for it"
  run_long "$suite" "$LOGS/$suite/programs.log" one_a_core run_program "$dir" "$@" 2>/dev/null || true
  for program in "$@"; do count_program "$program" "$(cat "$LOGS/$suite/$program.status" 2>/dev/null || say 1)"; done
}

# one_a_core FUNCTION DIR PROGRAM...: calls FUNCTION DIR PROGRAM for each, with its output in PROGRAM.log. In a subshell.
one_a_core() {
  local program running=0
  for program in "${@:3}"; do
    if ((running >= $(nproc))); then wait -n || true; else running=$((running + 1)); fi
    say "$program" # the line of progress
    "$1" "$2" "$program" >"$LOGS/$suite/$program.log" 2>&1 &
  done
  wait
}

# gtest DIR PROGRAM NAME [GTEST_FLAG...]: its result goes to NAME.json among the logs
gtest() {
  local tests=${filter:-*}
  if [[ ${TEST_SAMPLE:-1} != 1 && ! $filter ]]; then
    tests=$("$1/bin/$2" --gtest_list_tests | python3 -B "$ROOT/tests/integration/lib/sampling.py" "$suite") || return
  fi
  REMPART_TEST_LOGS=$LOGS/$suite bounded "${launcher[@]}" "$1/bin/$2" --gtest_output="json:$LOGS/$suite/$3.json" \
    --gtest_brief=0 --gtest_color=no --gtest_filter="$tests" "${@:4}"
}

run_program() { # DIR PROGRAM
  local status=0
  gtest "$1" "$2" "$2" || status=$?
  say "$status" >"$LOGS/$suite/$2.status"
}

# count_program NAME STATUS: counts the results of the program whose log is called NAME, and shows its failures
count_program() {
  local program=$1 log=$LOGS/$suite/$1.log result=$LOGS/$suite/$1.json status=$2 counts p f s
  if ! counts=$(count_results "$result"); then
    # No whole result: it crashed, hung, never began, or failed outside its tests (then gtest 1.12 writes broken JSON).
    # Count the cases in its log, and the early end as one more failure.
    suite_passed=$((suite_passed + $(lines_like '^\[       OK \] .* ms\)$' "$log")))
    suite_failed=$((suite_failed + $(lines_like '^\[  FAILED  \] .* ms\)$' "$log")))
    suite_skipped=$((suite_skipped + $(lines_like '^\[  SKIPPED \] .* ms\)$' "$log")))
    tail -n 100 "$log"
    if ((status == 124)); then
      fail "$program was stopped by TEST_TIMEOUT or TEST_MINUTES, see $log"
    else
      fail "$program ended with exit status $status outside its tests or in the middle of one, see $log"
    fi
    return
  fi
  read -r p f s <<<"$counts"
  # A test that was to run but did not, because the program's own set-up failed, is "COMPLETED" for gtest's JSON.
  if ((status && !f)); then p=$(lines_like '^\[       OK \]' "$log"); fi
  suite_passed=$((suite_passed + p)) suite_failed=$((suite_failed + f)) suite_skipped=$((suite_skipped + s))
  if ((f)); then show_failures "$result" "$log"; fi
  if ((s)); then show_skipped "$log"; fi
  if ((status && !f)); then
    tail -n 200 "$log" # a sanitizer reports at the end
    fail "$program: no test failed, but it ended with exit status $status, see $log"
  fi
}

lines_like() { grep -cE "$1" "$2" || true; } # PATTERN FILE

# count_results JSON: "passed failed skipped"; a test that does not run (DISABLED_) is skipped
count_results() {
  jq -r '[.testsuites[].testsuite[] |
          if (.failures // []) != [] then "f" elif .result == "COMPLETED" then "p" else "s" end] |
         "\(map(select(. == "p")) | length) \(map(select(. == "f")) | length) \(map(select(. == "s")) | length)"' \
    "$1" 2>/dev/null
}

show_failures() { # JSON LOG
  local name first
  while read -r name first; do
    failures+=("$suite: $name: $first")
    awk -v name="$name" '
      index($0, "[ RUN      ] " name) == 1 && substr($0, length("[ RUN      ] " name) + 1) == "" {on = 1}
      on {print}
      on && /^\[  FAILED  \]/ {exit}' "$2"
  done < <(jq -r '.testsuites[].testsuite[] | select((.failures // []) != []) |
                  "\(.classname).\(.name) \(.failures[0].failure | gsub("\\s+"; " ") | .[:300])"' "$1")
}

show_skipped() { # LOG
  awk '/: Skipped$/ {getline why}
       /^\[  SKIPPED \] .* ms\)$/ {print "skip  " $4 ": " why; why = ""}
       /^\[ DISABLED \]/ {print "skip  " $4 ": disabled"}' "$1"
}

# use_cluster NAME: for the programs that are started from now on
use_cluster() {
  local lines
  lines=$("$ROOT/hack/cluster" env "$1")
  eval "$lines"
  export KUBECONFIG PATH REMPART_POD_SECURITY_FIXTURES
}

# run_parts PARTS DIR PROGRAM [GTEST_FLAG...]: so many parts of its tests side by side, each with a control plane of its
# own. Most of their time they wait.
run_parts() {
  local parts=$1 dir=$2 program=$3 part
  shift
  clusters=()
  for ((part = 1; part <= parts; part++)); do clusters+=("test-$$-$suite-$part"); done
  run_long "$suite $program" "$LOGS/$suite/$program.log" all_parts "$@" 2>/dev/null || true
  for ((part = 1; part <= parts; part++)); do
    count_program "$program-$part" "$(cat "$LOGS/$suite/$program-$part.status" 2>/dev/null || say 1)"
  done
  take_down_clusters
}
all_parts() { # DIR PROGRAM [GTEST_FLAG...]: in a subshell
  local part
  for ((part = 1; part <= ${#clusters[@]}; part++)); do
    one_part "$part" "$@" >"$LOGS/$suite/$2-$part.log" 2>&1 &
  done
  for ((part = 1; part <= ${#clusters[@]}; part++)); do wait -n || true; done
}
one_part() { # PART DIR PROGRAM [GTEST_FLAG...]
  local part=$1 dir=$2 program=$3 status=0
  shift 3
  if "$ROOT/hack/cluster" up "${clusters[part - 1]}"; then
    use_cluster "${clusters[part - 1]}"
    GTEST_TOTAL_SHARDS=${#clusters[@]} GTEST_SHARD_INDEX=$((part - 1)) \
      gtest "$dir" "$program" "$program-$part" "$@" || status=$?
    "$ROOT/hack/cluster" down "${clusters[part - 1]}" >/dev/null 2>&1 || true # the other parts may take minutes more
  else
    say 'no control plane'
    status=1
  fi
  say "$status" >"$LOGS/$suite/$program-$part.status"
  say "part $part of ${#clusters[@]} ended" >>"$LOGS/$suite/$program.log"
}
