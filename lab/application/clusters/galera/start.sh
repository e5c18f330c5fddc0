# start.sh NAME: starts a node. galera1 founds the cluster at its first start.
set -e
settings=--defaults-file=/project/galera.cnf
install -d -o mysql /data /run/mysqld
if [ -e /data/mysql ]; then
  # After a crash, only InnoDB knows the last transaction.
  position=$(mariadbd $settings --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: *//p')
  start=--wsrep-start-position=$position
elif [ "$1" = galera1 ]; then
  printf '%s;\n' 'FLUSH PRIVILEGES' 'CREATE DATABASE trial' \
    "GRANT ALL ON trial.* TO trial IDENTIFIED BY 'trial'" >/tmp/first.sql
  mariadb-install-db $settings --skip-test-db --skip-name-resolve --extra-file=/tmp/first.sql
  start=--wsrep-new-cluster
fi
exec mariadbd $settings --wsrep-node-name="$1" --wsrep-node-address="$1" $start
