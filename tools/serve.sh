#!/bin/sh
# `nx serve APP`. No app works alone, so this starts the local cluster with the current sources, and
# follows the app's logs. Ctrl-C stops the cluster.
set -eu
cd "$(dirname "$0")/.."

case $1 in
  single) ./skein up --single ;;
  # Vite passes the page's requests on to this port.
  dashboard) ./skein up --port 8480 ;;
  *) ./skein up ;;
esac
trap './skein down' EXIT
trap 'exit 0' HUP INT TERM

case $1 in
  single) tail -F .skein/run/single/logs/*.log ;;
  dashboard) npx vite apps/dashboard ;;
  host-agent) tail -F .skein/run/local/logs/agent-*.log ;;
  *) tail -F .skein/run/local/logs/"$1"*.log ;;
esac
