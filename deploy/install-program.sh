# What the installers of the publisher and of the log share. Each sets $user, and reads install.env first.
. ./revision.env
. ./install-revision.sh
home=/var/lib/$user programs=/opt/$user

require_system
[ -f release.tar ] || refuse "$PWD/release.tar is missing: put the archive from \"npm run release\" there"
digest=$(sha256sum <release.tar | cut -d' ' -f1)
[ "${sha256:-$digest}" = "$digest" ] || refuse "$PWD/release.tar is not the signed release: copy the folder again"
exec 9>"/run/$user.lock"
flock -n 9 || refuse 'another installation is running'
if [ -f "$home/installed" ]; then
  [ "$(sed -n 1p "$home/installed")" = "$name" ] || refuse "this machine serves $(sed -n 1p "$home/installed"), not $name"
  [ "$(sed -n 2p "$home/installed")" -le "$stage" ] || refuse 'this folder is older than the one that was installed last: generate it from the newest copy of the deployment'
fi

# Makes the user and its home, and unpacks the release.
install_program() {
  install -d /etc/sysusers.d "$home" "$programs" /usr/local/bin
  echo "u $user - \"Holdfast\"" >"/etc/sysusers.d/$user.conf"
  systemd-sysusers "/etc/sysusers.d/$user.conf"
  printf '%s\n' "$name" "$stage" >"$home/installed.new"
  mv "$home/installed.new" "$home/installed"
  begin_revision
  if [ ! -d "$programs/$digest" ]; then
    rm -rf "$programs/$digest.new"
    mkdir "$programs/$digest.new"
    tar -xf release.tar -C "$programs/$digest.new"
    sync -f "$programs"
    mv "$programs/$digest.new" "$programs/$digest"
  fi
  ln -sfn "$digest" "$programs/current"
  [ -e /usr/local/bin/holdfast ] || ln -sfn "$programs/current/bin/holdfast" /usr/local/bin/holdfast
}
