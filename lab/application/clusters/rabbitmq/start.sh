# start.sh NAME: starts a node.
export LANG=C.UTF-8 RABBITMQ_NODENAME="rabbit@$1" RABBITMQ_CONFIG_FILE=/project/rabbitmq.conf RABBITMQ_LOGS=-
# One scheduler that never spins, since all nodes share this machine's processors.
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none +Q 4096'
echo trial | install -m 600 /dev/stdin ~/.erlang.cookie
exec /usr/lib/rabbitmq/bin/rabbitmq-server
