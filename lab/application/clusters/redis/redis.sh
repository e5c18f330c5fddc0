# redis.sh NAME: starts a server. Sentinel rewrites its settings, so they are written only once.
[ -e redis.conf ] || {
  printf '%s\n' 'protected-mode no' 'appendonly yes' 'appendfsync always' 'repl-diskless-sync-delay 0'
  # The client reads this setting to tell which server it has reached.
  echo "syslog-ident $1"
  # redis1 is the first master, and Sentinel prefers it in a failover.
  if [ "$1" = redis1 ]; then echo 'replica-priority 10'; else echo 'replicaof redis1 6379'; fi
  [ "$ANNOUNCE_NAMES" = no ] || echo "replica-announce-ip $1"
} >redis.conf
exec redis-server /data/redis.conf
