#!/bin/bash
# Prints the path of an earlier release, and makes it from its commit first if need be:
#   previous-release.sh build COMMIT     a folder with its dist/, built for the Node in PATH
#   previous-release.sh package COMMIT   its Debian package
set -euo pipefail
home=$(cd "$(dirname "$0")/../.." && pwd)
kind=$1 commit=$2
cache=${XDG_CACHE_HOME:-~/.cache}/skein/releases/$kind-$commit-$(node --version)

build() {
  npm ci --workspaces=false --legacy-peer-deps --loglevel=error
  node tools/build.mjs
}

# The package gets this clone's Node and nats-server, so that nothing comes from the sources that the commit has used for them.
package() {
  mkdir -p .skein/tools
  for name in node-26 nats-portable; do
    node "$home/tools/setup/provide.mjs" "$name" >/dev/null
    cp -a "$home/.skein/tools/$name" .skein/tools
    cp ".skein/tools/$name/LICENSES.txt" ".skein/tools/$name/LICENSE"
  done
  # The history decides the version.
  git init --quiet
  git fetch --quiet "$home" "$(git -C "$home" rev-parse "$commit")"
  git reset --quiet FETCH_HEAD
  ./skein release out --only deb --arch "$(dpkg --print-architecture)" --quick
}

if [ ! -e "$cache" ]; then
  mkdir -p "${cache%/*}"
  work=$(mktemp -d "$cache.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  git -C "$home" archive "$commit" | tar -x -C "$work"
  cd "$work"
  case $kind in
    build) build >&2; mv "$work" "$cache" ;;
    package) package >&2; mv out "$cache" ;;
    *) echo "unknown kind: $kind" >&2 && exit 2 ;;
  esac
fi
if [ "$kind" = package ]; then echo "$cache"/*.deb; else echo "$cache"; fi
