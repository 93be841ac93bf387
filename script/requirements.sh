# shellcheck shell=bash
# Checks what a build needs before it starts (docs/reference/build.md). script/packages.sh sources this file.

# The compiler that SwiftPM uses, since PATH may have another clang or none.
toolchain_clang() {
    local beside
    beside=$(dirname "$(realpath "$(command -v swift)")")/clang
    if [[ -x $beside ]]; then "$beside" "$@"; else clang "$@"; fi
}

# require_without_apt NAME...: looks for what these Debian packages would provide.
require_without_apt() {
    local package missing=() unknown=()
    local -A headers=(
        [g++]=version [libbz2-dev]=bzlib.h [libc6-dev]=stdio.h [libjemalloc-dev]=jemalloc/jemalloc.h [liblz4-dev]=lz4.h
        [libsnappy-dev]=snappy-c.h [libstdc++-12-dev]=version [liburing-dev]=liburing.h [libxxhash-dev]=xxhash.h
        [libnghttp2-dev]=nghttp2/nghttp2.h [libzstd-dev]=zstd.h [zlib1g-dev]=zlib.h
    )
    local -A commands=([binutils]=readelf [bolt-19]=llvm-bolt-19 [dpkg-dev]=dpkg-shlibdeps [git]=git [python3]=python3)
    for package in "$@"; do
        if [[ ${headers[$package]-} ]]; then
            require_swift || return
            toolchain_clang -E -x c++ - <<<"#include <${headers[$package]}>" &>/dev/null ||
                missing+=("$package (the header <${headers[$package]}>)")
        elif [[ ${commands[$package]-} ]]; then
            command -v "${commands[$package]}" >/dev/null || missing+=("$package (the program ${commands[$package]})")
        elif [[ $package != librocksdb-dev ]] && ! command -v "$package" >/dev/null; then
            unknown+=("$package")
        fi
    done
    if ((${#unknown[@]})); then echo "There is no apt. Assuming that you have the equivalents of Debian's ${unknown[*]}." >&2; fi
    ((${#missing[@]})) || return 0
    echo "There is no apt. Install your system's equivalents of these Debian packages (docs/reference/build.md):" >&2
    printf '  %s\n' "${missing[@]}" >&2
    return 1
}

# rocksdb_version PREFIX: prints nothing if RocksDB's headers are not there.
rocksdb_version() {
    [[ -f $1/include/rocksdb/version.h ]] || return 0
    sed -En 's/^#define ROCKSDB_(MAJOR|MINOR|PATCH) +//p' "$1/include/rocksdb/version.h" | paste -sd .
}

# linked_rocksdb PROGRAM: prints the version that CRocksDBExtensions/version.cpp has recorded in it.
linked_rocksdb() { readelf --string-dump .comment "$1" | sed -n 's/.* RocksDB //p'; }

require_rocksdb() {
    local prefix=${RUSTFS_ROCKSDB_PREFIX:-/usr} version archive
    version=$(rocksdb_version "$prefix")
    for archive in "$prefix"/{lib,lib64,"lib/$(uname -m)-linux-gnu"}/librocksdb.a; do [[ -f $archive ]] && break; done
    if [[ $prefix != /* ]]; then
        echo "RUSTFS_ROCKSDB_PREFIX must be an absolute path, but is '$prefix'." >&2
        return 1
    elif [[ -z $version ]]; then
        echo "RocksDB is missing: there is no $prefix/include/rocksdb/version.h." >&2
    elif [[ ! $version =~ ^(7\.(8|9|10)|8|9|10)\. ]]; then
        echo "$prefix has RocksDB $version, which is not supported." >&2
    elif printf '%s\n' 8.1.0 "$version" 8.6.6 | sort --version-sort --check=quiet; then
        echo "$prefix has RocksDB $version. Versions 8.1.0 to 8.6.6 may lose records in a compaction." >&2
    elif printf '%s\n' 9.4.0 "$version" 9.7.3 | sort --version-sort --check=quiet; then
        echo "$prefix has RocksDB $version. Versions 9.4.0 to 9.7.3 keep deleted files open, which fills the disk." >&2
    elif [[ ! -f $archive ]]; then
        echo "$prefix has RocksDB $version, but not its static library, librocksdb.a." >&2
    else
        if grep -qF io_uring_queue_init "$archive"; then install_packages liburing-dev || return; fi
        return 0
    fi
    cat >&2 <<'END'
Install RocksDB 7.8 to 10 with its static library (docs/reference/build.md). For example:
  micromamba create --yes --prefix "$HOME/rocksdb" --channel conda-forge rocksdb=10
  export RUSTFS_ROCKSDB_PREFIX=$HOME/rocksdb
END
    return 1
}

require_swift() {
    local version
    if ! command -v swift >/dev/null; then
        echo "Swift is missing." >&2
    else
        # A toolchain may be unable to start until install_packages has run.
        version=$(swift --version 2>/dev/null | sed -En 's/.*Swift version ([0-9]+\.[0-9]+).*/\1/p') || true
        printf '%s\n' 6.3 "${version:-6.3}" | sort --version-sort --check=quiet && return 0
        echo "Swift $version is too old." >&2
    fi
    echo "Install Swift 6.3 from https://www.swift.org/install/linux/ and put its usr/bin into PATH." >&2
    return 1
}
