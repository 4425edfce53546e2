# shellcheck shell=bash
# Runs the steps of tests/run, keeps their results, and prints the table.
#
# tests/run sets `scratch` to a temporary directory. It defines `run_parts`, which sets `part` and calls `needs` and `step`.
# A record is a file for one part, with a line for each time that a step has ended: name, result, seconds and run.
# A step that is interrupted leaves no line.
# shellcheck disable=SC2154

# The exit status of a step that could not run.
SKIPPED=77

records=$scratch/records
mkdir "$records"
# The tree whose records are kept in target, if any.
tree=
preparation=(true)
prepared=()

# Prints the id that Git would give to the working tree, with all files that it does not ignore. Adds nothing to .git.
tree_id() (
    git=(git -c safe.directory='*')
    objects=$("${git[@]}" rev-parse --path-format=absolute --git-path objects) || exit
    # With the times in the index, Git reads only the files that have changed.
    cp -p "$("${git[@]}" rev-parse --git-path index)" "$scratch/index" || exit
    mkdir -p "$scratch/objects"
    export GIT_INDEX_FILE=$scratch/index GIT_OBJECT_DIRECTORY=$scratch/objects GIT_ALTERNATE_OBJECT_DIRECTORIES=$objects
    "${git[@]}" add --all && "${git[@]}" write-tree
)

# Uses the records of the working tree, unless a variable could change what a step tests, as RECADERO_LIFE does.
keep_records() {
    local variable
    for variable in $(compgen -e RECADERO_); do
        if [[ $variable != RECADERO_TEST_MAY_SKIP && $variable != RECADERO_TEST_PATTERN_CASES ]]; then
            echo "tests/run: results are neither kept nor reused, because $variable is set"
            return
        fi
    done
    if ! tree=$(tree_id); then
        echo "tests/run: results are neither kept nor reused, because Git cannot read the working tree"
        return
    fi
    records=${CARGO_TARGET_DIR:-target}/steps/$tree
    mkdir -p "$records"
}

# After a change, a step may have tested either tree, so its result and all later ones count only for this run.
check_tree() {
    [[ -n "$tree" && "$(tree_id)" != "$tree" ]] || return 0
    echo "tests/run: the working tree has changed, so further results are not kept"
    cp -R "$records/." "$scratch/records"
    records=$scratch/records
    tree=
}

# Prints the path of this part's record. That of the preparations is never kept.
record() {
    if [[ $part == setup ]]; then echo "$scratch/setup"; else echo "$records/$part"; fi
}

# look_up NAME: sets `result`, `seconds` and `run` from the last line of a step of this part, and counts its `failures`.
look_up() {
    local file fields
    file=$(record)
    result="not run" seconds='' run='' failures=0
    [[ -f "$file" ]] || return 0
    while IFS=$'\t' read -ra fields; do
        [[ ${fields[0]} == "$1" ]] || continue
        result=${fields[1]} seconds=${fields[2]} run=${fields[3]}
        [[ $result != FAILED ]] || failures=$((failures + 1))
    done <"$file"
}

# is_due NAME: whether a step of this part has yet to pass.
is_due() {
    local result seconds run failures
    look_up "$1"
    [[ $result != ok ]]
}

# execute NAME COMMAND...: runs a command, and adds its result to the record of this part.
execute() {
    local start=$SECONDS ended=ok status=0
    echo "=== $1"
    "${@:2}" </dev/null || status=$?
    case $status in
        0) ;;
        "$SKIPPED") ended=skipped ;;
        *) ended=FAILED ;;
    esac
    check_tree
    printf '%s\t%s\t%d\t%s\n' "$1" "$ended" $((SECONDS - start)) "${scratch##*/}" >>"$(record)"
}

# needs COMMAND...: names what prepares for the following steps. It runs only if one of them does.
needs() {
    preparation=("$@")
}

# prepare NAME COMMAND...: runs a command once in this run, whatever earlier runs did. After its failure, nothing else runs.
prepare() {
    local part=setup
    is_due "$1" || return 0
    prepared+=("$1")
    execute "$@"
    ! is_due "$1" || exit 1
}

# step NAME COMMAND...: runs a command unless it has passed. After a failure, the next steps still run.
step() {
    is_due "$1" || return 0
    "${preparation[@]}"
    execute "$@"
}

# required NAME COMMAND...: a step after whose failure nothing else runs.
required() {
    step "$@"
    ! is_due "$1" || exit 1
}

# with_random_input NAME COMMAND...: runs a command that tries other input each time. A second run would hide its failure, so
# that stands for this tree, together with the end of its output.
with_random_input() {
    local failure
    failure=$(record).$1
    if [[ -f "$failure" ]]; then
        cat "$failure"
        echo "tests/run: this has failed in an earlier run; --afresh tries other input"
        return 1
    fi
    "${@:2}" 2>&1 | tee "$scratch/output" && return
    tail -n 120 "$scratch/output" >"$failure"
    return 1
}

# Prints the part and the name of each step. To the parts it seems that all have passed, so they start nothing.
list_steps() (
    # shellcheck disable=SC2317,SC2329
    {
        step() { echo "$part $1"; }
        is_due() { false; }
    }
    run_parts
)

# may_skip NAME: whether a step may be skipped without failing the run.
may_skip() {
    [[ -z "${CI:-}" && ! -v RECADERO_TEST_MAY_SKIP ]] || [[ ",${RECADERO_TEST_MAY_SKIP:-}," == *",$1,"* ]]
}

# print_row NAME: prints the row of a step of this part, and counts it for print_table.
print_row() {
    local result seconds run failures notes=
    look_up "$1"
    counts[$result]=$((${counts[$result]:-0} + 1))
    if [[ $result == FAILED ]]; then
        failed+=("$1")
    elif [[ $result == skipped ]] && ! may_skip "$1"; then
        failed+=("$1 (skipped, and not in RECADERO_TEST_MAY_SKIP)")
    fi
    [[ -z "$run" || $run == "${scratch##*/}" ]] || notes+=", in an earlier run"
    # A test that fails only sometimes has found a bug.
    [[ $result == FAILED ]] || ((failures == 0)) || notes+=", after failing $failures of its runs"
    printf '%-9s %-26s %7s  %s\n' "$part" "$1" "${seconds:+$seconds s}" "$result$notes"
}

# Prints the preparations of this run and all steps. Fails if one has failed, has not run, or may not be skipped.
print_table() {
    local part name failed=()
    local -A counts=()
    echo
    for name in "${prepared[@]}"; do
        part=setup print_row "$name"
    done
    counts=()
    while read -r part name; do
        print_row "$name"
    done < <(list_steps)
    echo "Steps${tree:+ of the tree ${tree:0:12}}: ${counts[ok]:-0} ok, ${counts[FAILED]:-0} failed," \
        "${counts[skipped]:-0} skipped, ${counts[not run]:-0} not run"
    for name in "${failed[@]}"; do
        echo "FAILED: $name"
    done
    ((${#failed[@]} == 0 && ${counts[not run]:-0} == 0))
}
