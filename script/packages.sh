# shellcheck shell=bash
# Functions that install Debian packages and build this package. The other scripts source this file.

# shellcheck source=script/requirements.sh
source script/requirements.sh

# install_packages NAME...: installs those of the packages that are missing, or names them if there is no apt. librocksdb-dev stands for
# any supported RocksDB.
install_packages() {
    local status=0
    if command -v apt-get >/dev/null; then install_with_apt "$@" || return; else require_without_apt "$@" || status=1; fi
    if [[ " $* " == *" librocksdb-dev "* ]]; then require_rocksdb || status=1; fi
    return "$status"
}

install_with_apt() {
    local missing=() package
    for package in "$@"; do
        [[ $package == librocksdb-dev && ${RUSTFS_ROCKSDB_PREFIX-} ]] && continue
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

# What the Swift toolchain needs to compile and link this package.
# shellcheck disable=SC2034  # Used by the scripts that source this file.
build_packages=(lib{rocksdb,jemalloc,nghttp2,xxhash,bz2,lz4,snappy,zstd,c6}-dev zlib1g-dev binutils git)
# These names differ between releases. g++ brings the matching libstdc++.
if grep -qsx VERSION_CODENAME=bookworm /etc/os-release; then build_packages+=(libxml2 libstdc++-12-dev); else build_packages+=(g++); fi

# make_venv DIRECTORY REQUIREMENTS: a Python environment with these packages, made anew when the list has changed.
make_venv() {
    cmp -s "$2" "$1/requirements.txt" && return 0
    rm -rf "$1"
    python3 -m venv "$1"
    "$1/bin/pip" install --quiet --disable-pip-version-check --requirement "$2"
    cp "$2" "$1/requirements.txt"
}

# install_programs DIRECTORY LIST: installs these packages from conda-forge, and does so again when the list has changed.
install_programs() {
    cmp -s "$2" "$1/programs.txt" && return 0
    if ! command -v micromamba >/dev/null; then
        echo "micromamba is missing. Put it into PATH. It installs what Debian 12 lacks: $(cut -d = -f 1 "$2" | xargs)." >&2
        return 1
    fi
    echo "Installing the programs in $2" >&2
    rm -rf "$1"
    micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge --file "$2"
    cp "$2" "$1/programs.txt"
}

# Unpacks Debian's Ceph, and the libraries that this machine lacks for it, into .build/ceph. This needs no root. A regular installation
# would add a user and a sudo rule, and enable the services of Ceph, LVM and smartd.
install_ceph() (
    [[ -d .build/ceph ]] && exit 0
    if ! command -v apt-get >/dev/null; then
        echo "There is no apt, which fetches Ceph as the tests' outside store." >&2
        echo "For script/test, install any S3 store and name it in RUSTFS_TEST_STORE (see script/test --help)." >&2
        exit 1
    fi
    echo "Unpacking Debian's Ceph into .build/ceph" >&2
    mkdir -p .build
    work=$(mktemp -d "$PWD/.build/ceph-XXXXXX")
    trap 'rm -rf "$work"' EXIT
    cd "$work" || exit
    mkdir -p lists/partial cache/archives/partial
    # Only root could update the system's package lists.
    apt=(apt-get -qq -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache" -o "APT::Sandbox::User=$(id -un)")
    ceph_packages=(ceph-base ceph-common ceph-mon ceph-osd radosgw librados2)
    "${apt[@]}" update
    "${apt[@]}" install --simulate --no-install-recommends "${ceph_packages[@]}" |
        sed -n 's/^Inst \(lib[^ ]*\) (.*/\1/p' | xargs "${apt[@]}" download "${ceph_packages[@]}"
    for file in *.deb; do dpkg-deb --extract "$file" ceph; done
    mv ceph ..
)

# shellcheck source=script/progress.sh
source script/progress.sh

# build_release ARGUMENT...: builds in .build/release. Debug information slows a build down, so a first one omits it. Later ones follow
# the previous one, because a change recompiles everything. RUSTFS_DEBUG_INFO (dwarf or none) overrides both.
# RUSTFS_BUILT=1 says that the caller has built all that is needed.
build_release() {
    [[ ${RUSTFS_BUILT-} != 1 ]] || return 0
    local format=none
    if grep -qsF '"-g",' .build/release.yaml; then format=dwarf; fi
    build_quietly -c release -debug-info-format "${RUSTFS_DEBUG_INFO:-$format}" "$@"
}

# Builds name their products. Without one, and with --build-tests, SwiftPM also compiles the tools of our dependencies' plugins, which
# we do not use. Among them are two copies of protoc.
# shellcheck disable=SC2034  # Used by the scripts that source this file.
tests_product=rustfs-metadataPackageTests

# build_programs NAME...
build_programs() {
    local name
    for name in "$@"; do build_release --product "$name" || return; done
}

# ending_with_script PROGRAM ARGUMENT...: runs it, and stops it if the script ends first. Bash does not pass SIGTERM on to its children.
ending_with_script() { setpriv --pdeathsig TERM "$@"; }

# build_server: builds the server and sets `programs` to the directory that contains it. RUSTFS_BOLT=1 selects the server that the
# packages ship (script/bolt).
# shellcheck disable=SC2034  # Used by the scripts that source this file.
build_server() {
    if [[ -e .build/release/rustfs-metadata ]]; then
        [[ ${RUSTFS_BUILT-} == 1 ]] || echo 'Building what has changed in the server ...' >&2
    else
        echo "Building the server. The first build takes 15 to 30 minutes on two cores, and this machine has $(nproc)." >&2
        echo 'If you interrupt it, the next run continues where it stopped.' >&2
    fi
    if [[ ${RUSTFS_BOLT-} == 1 ]]; then
        ending_with_script script/bolt
        programs=$PWD/.build/bolt
    else
        build_programs rustfs-metadata
        programs=$PWD/.build/release
    fi
}

# Debug builds are for quick turnaround, so they omit debug information and use the faster linker.
# shellcheck disable=SC2034  # Used by the scripts that source this file.
debug_flags=(-debug-info-format none -Xswiftc -use-ld=lld)

# working_tree INDEX: stores the checkout, including uncommitted changes, as a git tree and prints its id. INDEX is a scratch file.
working_tree() {
    GIT_INDEX_FILE=$1 git read-tree HEAD
    GIT_INDEX_FILE=$1 git add --all
    GIT_INDEX_FILE=$1 git write-tree
}
