#!/bin/sh
# Writes the passwords, and the certificates of etcd and its clients, to `secrets`.
set -eu
cd "$(dirname "$0")"
# Patroni runs as the user postgres, and the umask of the clone may have kept this file from it.
chmod a+r patroni.yml
# Only the owner can enter this folder. Each container mounts its own part, and can read that.
mkdir -m 700 secrets
cd secrets

cat >passwords.env <<END
PATRONI_SUPERUSER_USERNAME=postgres
PATRONI_SUPERUSER_PASSWORD=$(openssl rand -hex 16)
PATRONI_REPLICATION_USERNAME=replicator
PATRONI_REPLICATION_PASSWORD=$(openssl rand -hex 16)
PATRONI_RESTAPI_USERNAME=patroni
PATRONI_RESTAPI_PASSWORD=$(openssl rand -hex 16)
END

certificate() {
  openssl req -x509 -days 3650 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"
}
certificate -subj /CN=etcd-ca -keyout ca.key -out ca.crt -addext keyUsage=keyCertSign
for name in etcd1 etcd2 etcd3 patroni; do
  mkdir $name
  certificate -subj /CN=$name -keyout $name/own.key -out $name/own.crt -CA ca.crt -CAkey ca.key \
    -addext subjectAltName=DNS:$name -addext basicConstraints=CA:FALSE
  cp ca.crt $name
  chmod -R a+rX $name
done
