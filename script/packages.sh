# shellcheck shell=bash
# Installs Debian packages by name, for the scripts beside this file. Sourced, not run.

# install_packages NAME...: installs those of the packages that are missing.
install_packages() {
    local missing=() package
    for package in "$@"; do
        dpkg-query --show --showformat '${db:Status-Status}' "$package" 2>/dev/null | grep -qx installed || missing+=("$package")
    done
    ((${#missing[@]})) || return 0
    local privileged=()
    if [[ $(id -u) -ne 0 ]]; then
        if ! command -v sudo >/dev/null; then
            echo "These Debian packages are missing: ${missing[*]}" >&2
            echo "Install them as root (apt-get install ${missing[*]}) and run this again." >&2
            return 1
        fi
        privileged=(sudo)
    fi
    echo "Installing Debian packages: ${missing[*]}" >&2
    local log
    log=$(mktemp)
    if ! { "${privileged[@]}" apt-get update && "${privileged[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install --yes --no-install-recommends "${missing[@]}"; } >"$log" 2>&1; then
        cat "$log" >&2
        rm -f "$log"
        return 1
    fi
    rm -f "$log"
}

# What the Swift toolchain needs from Debian 12 to compile and link this package.
# shellcheck disable=SC2034  # Used by the scripts that source this file.
build_packages=(librocksdb-dev libjemalloc-dev libxxhash-dev libxml2 zlib1g-dev libstdc++-12-dev libc6-dev binutils git)
if [[ $(uname -m) == x86_64 ]]; then build_packages+=(bolt-19); fi

# make_venv DIRECTORY REQUIREMENTS: a Python environment with these packages, made anew when the list has changed.
make_venv() {
    cmp -s "$2" "$1/requirements.txt" && return 0
    rm -rf "$1"
    python3 -m venv "$1"
    "$1/bin/pip" install --quiet --disable-pip-version-check --requirement "$2"
    cp "$2" "$1/requirements.txt"
}

require_swift() {
    command -v swift >/dev/null && return 0
    echo "Swift 6.3 is missing: install the toolchain for Debian 12 and put its usr/bin into PATH." >&2
    return 1
}

# build_quietly ARGUMENT...: `swift build` with the arguments, showing how far it is; its output only when it fails.
build_quietly() {
    local log status=0
    log=$(mktemp)
    if [[ -t 2 ]]; then
        swift build "$@" 2>&1 | tee "$log" | while IFS= read -r line; do
            printf '\r\033[K%.100s' "$line" >&2
        done || status=$?
        printf '\r\033[K' >&2
    else
        swift build "$@" >"$log" 2>&1 || status=$?
    fi
    if ((status)); then cat "$log" >&2; fi
    rm -f "$log"
    return "$status"
}

# make_package DIRECTORY SOURCES TARGET...: a package in DIRECTORY with these targets and what they need, and nothing else to build. Its
# folders are links to those of the checkout SOURCES; some tests compare the code with its documents.
make_package() {
    local package=$1 sources=$2 folder
    shift 2
    mkdir -p "$package"
    for folder in Sources Tests docs ops script; do ln -sfn "$sources/$folder" "$package/$folder"; done
    {
        cat "$sources/Package.swift"
        printf '\nvar needed: Set<String> = ['
        printf '"%s", ' "$@"
        cat <<'END'
]
while true {
    let count = needed.count
    for target in package.targets where needed.contains(target.name) {
        for case .byNameItem(let name, _) in target.dependencies { needed.insert(name) }
    }
    if needed.count == count { break }
}
package.targets.removeAll { !needed.contains($0.name) }
package.products.removeAll()
END
    } >"$package/Package.swift.new"
    # Unchanged, it keeps its date, and nothing is built anew.
    if cmp -s "$package/Package.swift.new" "$package/Package.swift"; then
        rm "$package/Package.swift.new"
    else
        mv "$package/Package.swift.new" "$package/Package.swift"
    fi
}
