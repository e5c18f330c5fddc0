#!/bin/sh
# Installs Skein on this machine. With a join token, the machine also joins its cluster. Run it as root:
#
#   sh install.sh                          only install
#   sh install.sh skein1-... [OPTION...]   install, and run `skein join` with these arguments
#   sh install.sh --token-file FILE        the same, with the token in a file
#
# A machine with apt gets Skein's repository and the Debian package. Any other machine gets the archive, in /opt/skein. Both are checked
# with the key below before anything of them runs. `skein release` fills in the address and the key.
set -eu

url='@URL@'
key='@KEY@'

keyring=/usr/share/keyrings/skein.gpg
sources=/etc/apt/sources.list.d/skein.list
home=/opt/skein
unpacked=

fail() {
  echo "error: $*" >&2
  exit 1
}

has() { command -v "$1" >/dev/null; }

check_machine() {
  [ "$(uname -s)" = Linux ] || fail "Skein needs Linux, and this is $(uname -s)."
  [ "$(id -u)" = 0 ] || fail 'Run this script as root, for example with sudo.'
  [ -d /run/systemd/system ] || fail 'Skein needs systemd, which does not run on this machine.'
  # A 64-bit kernel can have a 32-bit system, so dpkg knows better.
  machine=$(dpkg --print-architecture 2>/dev/null || uname -m)
  case $machine in
  amd64 | x86_64) architecture=amd64 ;;
  arm64 | aarch64) architecture=arm64 ;;
  *) fail "Skein has packages for amd64 and arm64, and this machine is $machine." ;;
  esac
}

# On a new machine, the first automatic updates often still hold the lock.
apt_get() { DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=300 "$@"; }

# apt itself waits only for the lock of dpkg, not for that of its lists.
apt_update() {
  tries=150
  until LC_ALL=C apt_get "$@" update 2>"$work/errors"; do
    grep -q '^E: Could not get lock' "$work/errors" || { cat "$work/errors" >&2 && return 1; }
    [ $tries != 150 ] || echo 'Waiting for another apt to end, for up to five minutes.'
    [ $((tries -= 1)) -gt 0 ] || fail "Another apt still holds its lock. Run this script again when it has ended. Nothing was installed."
    sleep 2
  done
  cat "$work/errors" >&2
}

install_with_apt() {
  # The lists of the distribution are for Skein's dependencies. A broken source of another program must not stop the installation.
  apt_update || echo 'warning: apt could not update all of its lists. Continuing with those that it has.' >&2
  # Nothing changes in /etc before the repository has passed its check.
  chmod 755 "$work"
  mkdir -p "$work/lists/partial"
  # With `./` in place of `/`, apt would ask for `/./InRelease`, which S3 does not find.
  echo "deb [signed-by=$work/skein.gpg] $url /" >"$work/skein.list"
  update_from "$work/skein.list" -o "Dir::State::Lists=$work/lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
  cp "$work/skein.gpg" "$keyring"
  echo "deb [signed-by=$keyring] $url /" >"$sources"
  update_from "$sources"
  apt_get install skein || fail 'apt could not install the package. Its messages above say why.'
}

update_from() {
  list=$1
  shift
  apt_update -o "Dir::Etc::SourceList=$list" -o Dir::Etc::SourceParts=- -o APT::Get::List-Cleanup=0 -o APT::Update::Error-Mode=any "$@" ||
    fail "The repository at $url cannot be reached, or does not match its signature. Nothing was installed."
}

download() {
  if has curl; then curl -fsSL -o "$work/$1" "$url/$1"; else wget -q -O "$work/$1" "$url/$1"; fi ||
    fail "The download of $url/$1 has failed. Nothing was installed."
}

install_archive() {
  if [ -e "$home" ]; then
    [ -x "$home/skein" ] || fail "$home exists and does not contain Skein. Move it away, and run this script again."
    echo "$home exists and stays as it is. The manual's page about upgrades says how to replace it."
  else
    unpack_archive
  fi
  # On RHEL and its clones, sudo does not search /usr/local/bin.
  case :$PATH: in *:/usr/local/bin:*) commands=/usr/local/bin ;; *) commands=/usr/bin ;; esac
  mkdir -p $commands
  [ -e $commands/skein ] || ln -sf "$home/skein" $commands/skein
}

# Amazon Linux has no gpgv. The options keep gpg from using any key or setting of this machine.
check_signature() {
  set -- --quiet --keyring "$work/skein.gpg" "$work/SHA256SUMS.sig" "$work/SHA256SUMS"
  if has gpgv; then
    gpgv "$@"
  else
    gpg --no-options --homedir "$work" --no-default-keyring --no-auto-key-retrieve --no-autostart \
      --batch --trust-model always --verify "$@"
  fi
}

unpack_archive() {
  has curl || has wget || fail 'Install curl or wget, and run this script again.'
  has tar && has gzip || fail 'Install tar and gzip, and run this script again.'
  has gpgv || has gpg || fail 'Install GnuPG (gpgv or gpg), and run this script again. It checks the signature.'
  download SHA256SUMS
  download SHA256SUMS.sig
  check_signature || fail "$url/SHA256SUMS does not match its signature. Nothing was installed."
  line=$(grep -e "-linux-$architecture\.tar\.gz\$" "$work/SHA256SUMS") || fail "$url has no archive for $architecture."
  archive=${line##* }
  download "$archive"
  (cd "$work" && echo "$line" | sha256sum -c >/dev/null 2>&1) || fail "$url/$archive does not match its checksum. Nothing was installed."
  # It is unpacked beside its place and then renamed, so that an interrupted run leaves no partial installation.
  mkdir -p "${home%/*}"
  unpacked=$(mktemp -d "$home.XXXXXX")
  tar -xzf "$work/$archive" -C "$unpacked"
  "$unpacked/skein/skein" --version >/dev/null || fail 'Skein does not run on this machine. Nothing was installed.'
  mv "$unpacked/skein" "$home"
}

main() {
  case ${1:-skein1-} in
  skein1-* | --token-file | --token-file=*) ;;
  *) fail "The first argument must be a join token, which starts with skein1-, or --token-file. 'skein host token create' on a manager prints a token." ;;
  esac
  check_machine
  umask 022
  work=$(mktemp -d)
  trap 'rm -rf "$work" ${unpacked:+"$unpacked"}' EXIT
  trap 'exit 130' HUP INT TERM
  echo "$key" | base64 -d >"$work/skein.gpg"
  if has apt-get; then
    install_with_apt
    skein=/usr/bin/skein
  else
    install_archive
    skein=$home/skein
  fi
  echo "Skein $("$skein" --version) is installed."
  if [ $# -gt 0 ]; then "$skein" join "$@"; else echo "Next, run 'skein init' on the first host, or 'skein join TOKEN' on any other."; fi
}

# This is the last line, so a download that was cut off runs nothing. Standard input may be this script, which no program must read.
main "$@" </dev/null
