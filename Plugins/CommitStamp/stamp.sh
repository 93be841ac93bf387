#!/bin/sh
# stamp.sh PACKAGE OUTPUT: writes the Swift file with the commit of the package, if that has changed.
set -eu

# `git archive` replaces this by the commit (.gitattributes).
# shellcheck disable=SC2016
commit='$Format:%H$'
# Naming the directory keeps git from finding a repository that merely surrounds an unpacked archive.
if [ -e "$1/.git" ]; then commit=$(git --git-dir "$1/.git" rev-parse --verify --quiet HEAD) || commit=''; fi
case $commit in
'' | *[!0-9a-f]*) commit=unknown ;;
esac

text=$(printf 'import AdminDocuments\n\nextension Version {\n    static let ofBuild = current + "+%.12s"\n}' "$commit")
if [ ! -e "$2" ] || [ "$(cat "$2")" != "$text" ]; then printf '%s\n' "$text" >"$2"; fi
