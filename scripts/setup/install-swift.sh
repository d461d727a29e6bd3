# shellcheck shell=bash disable=SC2154
# A part of setup.sh. Debian 12's Swift is too old, so this unpacks that of Debian 13 for scripts/with-swift.

# unpack_swift FOLDER: leaves out two thirds, which are for debuggers, editors and other targets.
unpack_swift() {
  local package unused=('*lldb*' '*sourcekit*' clangd docc 'libLTO*' lld swift_static embedded FrameworkABIBaseline ./usr/share)
  download_from_debian trixie "$1" {swiftlang,libswiftlang,swiftlang-dev}'=6.0.3-*' libc6 libc6-dev libstdc++6 || return
  for package in "$1"/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -x -C "$1" "${unused[@]/#/--exclude=}" && rm "$package" || return
  done
}

install_swift() {
  local installed=$root/.cache/swift/toolchain
  [ -d "$installed" ] && return
  rm -rf "$installed.new"
  mkdir -p "$installed.new"
  say 'fetching Swift from Debian 13 ...'
  if unpack_swift "$installed.new" </dev/null >"$log" 2>&1; then
    mv "$installed.new" "$installed"
  else
    tail -n 5 "$log" >&2
    rm -r "$installed.new"
    without Swift 'apt cannot get Swift 6.0.3 of Debian 13'
  fi
}
