#!/bin/bash
# `previous-release.sh COMMIT` prints the path of the Debian package of a commit from before `skein release`, and builds it first if need be.
# The package gets this clone's Node and nats-server, so that nothing comes from the sources that the commit has used for them.
set -euo pipefail
home=$(cd "$(dirname "$0")/../.." && pwd)
cache=${XDG_CACHE_HOME:-~/.cache}/skein/releases/$1

if [ ! -e "$cache" ]; then
  mkdir -p "${cache%/*}"
  work=$(mktemp -d "$cache.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  git -C "$home" archive "$1" | tar -x -C "$work"
  cd "$work"
  mkdir -p .skein/tools
  for name in node-26 nats-portable; do
    node "$home/tools/setup/provide.mjs" "$name" >/dev/null
    cp -a "$home/.skein/tools/$name" .skein/tools
    cp ".skein/tools/$name/LICENSES.txt" ".skein/tools/$name/LICENSE"
  done
  # That package has Node as /usr/lib/skein/node, which finds its libraries in a folder `lib` beside it.
  mv .skein/tools/node-26/lib lib
  npm pkg set 'files[]=lib'
  npm ci --workspaces=false --legacy-peer-deps --loglevel=error >&2
  node tools/build.mjs >&2
  node tools/debian-package.mjs --quick out >&2
  mv out "$cache"
fi
echo "$cache"/*.deb
