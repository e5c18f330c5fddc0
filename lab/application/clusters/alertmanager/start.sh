# start.sh NAME: starts a member. Its web server listens only on the address of its name.
# Silences survive a power cut only in a snapshot, so the member writes ten of those a second.
exec prometheus-alertmanager --config.file=/project/alertmanager.yml --web.listen-address="$1:9093" \
  --storage.path=/data --data.maintenance-interval=100ms --cluster.pushpull-interval=5s \
  --cluster.peer=alertmanager1:9094 --cluster.peer=alertmanager2:9094 --cluster.peer=alertmanager3:9094
