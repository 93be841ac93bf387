# shellcheck shell=bash
# Runs `swift build` and shows its progress. script/packages.sh sources this file.

# The time between two lines of progress without a terminal. 0 turns progress off, also on a terminal.
progress_seconds=30

# count_objects ARGUMENT...: prints how many object files of this build exist, and how many it needs, or "0 0" if that is unknown.
# SwiftPM's own counter is no guide to time: it counts a whole Swift module like one C file, and its total keeps growing.
count_objects() {
    local present=0 objects=() object
    if [[ $* == '-c release '* && $* != *-path\ * && $* =~ --product\ ([^ ]+) ]]; then
        mapfile -t objects < <(grep -sE -m 1 -A 2 "^  \"C[.]${BASH_REMATCH[1]}-.*[.](exe|test)\":" .build/release.yaml |
            tr '"' '\n' | grep '[.]o$')
    fi
    for object in "${objects[@]}"; do [[ ! -e $object ]] || ((++present)); done
    echo "$present ${#objects[@]}"
}

# describe_objects PRESENT TOTAL NEW SECONDS: NEW of the present files were compiled in that time.
describe_objects() {
    # In a rebuild all files exist, and only SwiftPM knows which are outdated.
    (($1 < $2)) || return 0
    printf ', %d of %d files' "$1" "$2"
    # The pace of the first few files says little.
    if (($3 * 10 >= $2)); then printf ', roughly %d min left' $((($2 - $1) * $4 / $3 / 60 + 1)); fi
}

# In a subshell, $$ is still the script. It is a zombie from its end until its parent collects it.
script_is_running() {
    local state=''
    kill -0 $$ || return 1
    read -r state </proc/$$/stat || true
    [[ ${state##*) } != Z* ]]
} 2>/dev/null

# stop_build PID: each compiler has its own process group, and SwiftPM stops them only on SIGINT.
stop_build() { while kill -INT "$1" 2>/dev/null; do sleep 0.5; done; }

# follow_build LOG ARGUMENT...: copies the build's output from standard input to LOG. Fails if the script ends before the build.
follow_build() {
    local log=$1 line status activity=Planning begin=$SECONDS shown=$SECONDS counted=$SECONDS
    local files='' present total first='' first_time text columns
    shift
    while script_is_running; do
        status=0
        IFS= read -r -t 1 line || status=$?
        # A timeout (above 128) leaves part of a line. That is how the message about the lock arrives.
        if ((status)); then printf %s "$line"; else printf '%s\n' "$line"; fi >>"$log"
        ((status == 0 || status > 128)) || return 0
        ((progress_seconds)) || continue
        case $line in
        'Another instance of SwiftPM'*) activity='Waiting for another build in this checkout' shown=$((-progress_seconds)) ;;
        \[[0-9]*\]\ * | Fetching\ * | Building\ *) activity=${line#*\] } ;;
        esac
        if ((SECONDS - counted >= progress_seconds)); then
            counted=$SECONDS
            read -r present total < <(count_objects "$@")
            if [[ -z $first ]] && ((present)); then first=$present first_time=$SECONDS; fi
            files=$(describe_objects "$present" "$total" $((present - ${first:-0})) $((SECONDS - ${first_time:-0})))
        fi
        printf -v text '  %d:%02d elapsed%s: %s' $(((SECONDS - begin) / 60)) $(((SECONDS - begin) % 60)) "$files" "$activity"
        if [[ -t 2 ]]; then
            columns=${COLUMNS:-80}
            printf '\r\033[K%s' "${text:0:columns-1}" >&2
        elif ((SECONDS - shown >= progress_seconds)); then
            shown=$SECONDS
            echo "$text" >&2
        fi
    done
    return 1
}

# build_quietly ARGUMENT...: `swift build` with the arguments. Its output appears only if it fails, and it ends when the script does.
build_quietly() {
    local status=0
    build_once "$@" || status=$?
    # 139 is SIGSEGV. On Linux, SwiftPM now and then hits a race in libdispatch (swiftlang/swift-corelibs-libdispatch#949).
    ((status == 139)) || return "$status"
    echo 'SwiftPM crashed. Trying once more.' >&2
    build_once "$@"
}

build_once() (
    log=$(mktemp) status=0 build=''
    trap '[[ -z $build ]] || stop_build "$build"; rm -f "$log"' EXIT
    # The compilers allocate heavily, and run faster with jemalloc on huge pages.
    exec {build_output}< <(LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always,metadata_thp:always exec swift build "$@" 2>&1)
    build=$!
    (follow_build "$log" "$@") <&"$build_output" || exit 130
    wait "$build" || status=$?
    build=''
    if [[ -t 2 ]] && ((progress_seconds)); then printf '\r\033[K' >&2; fi
    if ((status && status != 130)); then cat "$log" >&2; fi
    exit "$status"
)
