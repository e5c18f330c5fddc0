# sentinel.sh NAME: starts a sentinel. It rewrites its settings, so they are written only once.
if [ ! -e sentinel.conf ]; then
  until found=$(getent hosts redis1); do sleep 1; done
  if [ "$ANNOUNCE_NAMES" = no ]; then master=${found%% *}; else master=redis1; fi
  cat >sentinel.conf <<END
sentinel resolve-hostnames $ANNOUNCE_NAMES
sentinel announce-hostnames $ANNOUNCE_NAMES
sentinel monitor main $master 6379 2
sentinel down-after-milliseconds main 4000
sentinel failover-timeout main 10000
END
  [ "$ANNOUNCE_NAMES" = no ] || echo "sentinel announce-ip $1" >>sentinel.conf
fi
exec redis-sentinel /data/sentinel.conf
