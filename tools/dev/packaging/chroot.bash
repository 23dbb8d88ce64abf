# Helpers for a minimal Debian chroot in the directory $root. Source this after tools/dev/lib/build.bash. Requires root.
#
#   make_root RELEASE              recreates the chroot with debootstrap from this machine's apt mirror; exits with
#                                  status 77 (skipped) if that is not possible
#   run_in_root COMMAND...         runs a command in the chroot; its mounts and child processes are removed afterwards
#   install_in_root PACKAGE...     installs packages and their dependencies, without recommended packages
#   copy_source_to_root            copies this checkout, without its build directory, to /troupe in the chroot

make_root() {
  [ "$(id -u)" -eq 0 ] || { say "Creating a chroot requires root. Run this with sudo."; exit 77; }
  local mirror packages=(debootstrap)
  install_packages
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  [ -n "$mirror" ] || { say "apt has no Debian mirror. Run apt-get update."; exit 77; }
  say "Creating a minimal Debian $1 in $root"
  rm -rf --one-file-system "$root"
  mkdir -p "$root"
  unshare --mount debootstrap --variant=minbase "$1" "$root" "$mirror" >"$root.log" || { tail "$root.log" >&2; exit 77; }
  cp /etc/hosts "$root/etc"
  apt-config dump | sed -nE '/^Acquire::(https?::|Check-)/p' >"$root/etc/apt/apt.conf.d/90host"
  echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/scratch"
  run_in_root true || { say "Cannot enter the chroot on this machine."; exit 77; }
}

# The directory also becomes the root of the mount namespace. Otherwise Linux would not allow user namespaces in
# it, and the tests that run the documentation's commands would be skipped.
run_in_root() {
  local enter='mount --rbind "$0" "$0"; cd "$0"; mount -t devpts devpts dev/pts; mount --move . /; exec chroot . "$@"'
  unshare --pid --kill-child --mount-proc="$root/proc" sh -ec "$enter" "$root" \
    env -i HOME=/root PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive ${http_proxy:+"http_proxy=$http_proxy"} "$@"
}

install_in_root() {
  say "Installing in the chroot: $*"
  run_in_root apt-get install -y --no-install-recommends "$@" >>"$root.log" 2>&1 || { tail "$root.log" >&2; exit 1; }
}

copy_source_to_root() {
  rm -rf "$root/troupe"
  mkdir "$root/troupe"
  tar -C "$troupe_root" --exclude=./build -c . | tar -C "$root/troupe" -x
}
