# What the installers of the publisher and of the log share. Each sets $user, and reads install.env first.
. ./revision.env
. ./install-revision.sh
home=/var/lib/$user link=/opt/$user/current
. ./install-check.sh
. ./install-release.sh

require_system
lock_releases || refuse 'another installation is running'
if [ -f "$home/installed" ]; then
  [ "$(sed -n 1p "$home/installed")" = "$name" ] || refuse "this machine serves $(sed -n 1p "$home/installed"), not $name"
  [ "$(sed -n 2p "$home/installed")" -le "$stage" ] || refuse 'this folder is older than the one that was installed last: generate it from the newest copy of the deployment'
fi

# Makes the user and its home, and links the release. Call prepare_release first.
install_program() {
  install -d /etc/sysusers.d "$home" /usr/local/bin
  echo "u $user - \"Holdfast\"" >"/etc/sysusers.d/$user.conf"
  systemd-sysusers "/etc/sysusers.d/$user.conf"
  printf '%s\n' "$name" "$stage" >"$home/installed.new"
  mv "$home/installed.new" "$home/installed"
  begin_revision
  link_release
  [ -e /usr/local/bin/holdfast ] || ln -sfn "$link/bin/holdfast" /usr/local/bin/holdfast
}
