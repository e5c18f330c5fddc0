# The first process of a host like a NAS: no systemd, private mounts, and a root that is read-only.
# It starts sshd and Docker, and starts Docker again when that has ended.
hostname -F /etc/hostname
ln -s /proc/self/fd/0 /dev/stdin
mount -t tmpfs tmpfs /tmp
mount -o remount,bind,ro /
mkdir /run/sshd /sys/fs/cgroup/init
echo $$ >/sys/fs/cgroup/init/cgroup.procs
/usr/sbin/sshd
while :; do dockerd >>/tmp/docker.log 2>&1 || true; sleep 1; done &
touch /run/booted
exec catatonit -P
