# Sourced after tools/lib/build.bash: a Debian with nothing in it, in the folder $root. For root alone.
#
#   make_root RELEASE            anew, by debootstrap, from where this machine's apt has its packages; else exit code 77
#   inside COMMAND...            runs there; what it mounts or leaves running ends with it
#   install_inside PACKAGE...    with what they depend on, and not what they recommend

make_root() {
  [ "$(id -u)" -eq 0 ] || { say "A clean root takes root: run this by sudo."; exit 77; }
  local mirror packages=(debootstrap)
  install_packages
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  [ -n "$mirror" ] || { say "apt knows of no source of Debian's: run apt-get update."; exit 77; }
  say "Making a clean $1 in $root"
  rm -rf --one-file-system "$root"
  mkdir -p "$root"
  unshare --mount debootstrap --variant=minbase "$1" "$root" "$mirror" >"$root.log" || { tail "$root.log" >&2; exit 77; }
  cp /etc/hosts "$root/etc"
  apt-config dump | sed -nE '/^Acquire::(https?::|Check-)/p' >"$root/etc/apt/apt.conf.d/90host"
  echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/scratch"
  inside true || { say "This machine lets nobody enter it."; exit 77; }
}

inside() {
  unshare --pid --kill-child --mount-proc="$root/proc" \
    sh -c 'mount -t devpts devpts "$0/dev/pts" && exec chroot "$0" "$@"' "$root" \
    env -i HOME=/root PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive ${http_proxy:+"http_proxy=$http_proxy"} "$@"
}

install_inside() {
  say "Installing there: $*"
  inside apt-get install -y --no-install-recommends "$@" >>"$root.log" 2>&1 || { tail "$root.log" >&2; exit 1; }
}
