# Assembles releases, links to them, and removes unused ones. Set these variables before you read this file:
#   link           the symbolic link through which the programs start. The releases are the folders beside it.
#   measurement    the checksum of the release's manifest.json. If it is empty, the archive's own counts.
# Nothing in a release's folder is ever changed, and no two folders share a file, because a running program loads files from there.
programs=$(readlink -m "${link%/*}")
archive=${archive:-release.tar}
# "holdfast deploy apply" sends this in place of the archive. It has the manifest, and the files that the linked release lacks.
patch=release-patch.tar.gz

# Fails if another installer works on these releases. The lock lasts until the script ends.
lock_releases() {
  mkdir -p "$programs"
  exec 9<"$programs"
  flock -n 9
}

linked_release() { readlink -e "$link" || true; }

# Prints the measurement of a folder or an archive.
measurement_of() {
  if [ -d "$1" ]; then cat "$1/manifest.json"; else tar -xOf "$1" --occurrence manifest.json; fi 2>/dev/null | sha256sum | cut -d' ' -f1
}

# Prints "MODE CHECKSUM PATH" for each file in the manifest of the working directory. A manifest has only one valid form.
listed_files() {
  tr '{' '\n' <manifest.json | sed -n 's/^"path":"\([^"]*\)","mode":"\([0-7]*\)","size":[0-9]*,"sha256":"\([0-9a-f]*\)".*/\2 \3 \1/p'
}

# Whether the folder $1 is this release, as the launcher demands it: no file is missing, added, changed, or writable by others.
is_intact() (
  [ "$(measurement_of "$1")" = "$measurement" ] && cd "$1" 2>/dev/null || exit 1
  [ -z "$(find . ! -uid "$(id -u)" -o -perm /022 -o -type d ! -perm -555 -o ! -type d ! -type f)" ] || exit 1
  found=$(find . \( -type f -o -empty \) ! -path ./manifest.json ! -path ./manifest.note -printf '%#m %P\n' | LC_ALL=C sort)
  [ "$found" = "$(listed_files | cut -d' ' -f1,3- | LC_ALL=C sort)" ] || exit 1
  listed_files | sed 's/^[0-7]* \([0-9a-f]*\) /\1  /' | sha256sum --check --status
)

# Sets $source to the patch, the archive or the link, whichever first has this release's manifest.
choose_source() {
  for source in $patch "$archive" "$link"; do
    [ -e "$source" ] || continue
    : "${measurement:=$(measurement_of "$source")}"
    [ "$(measurement_of "$source")" != "$measurement" ] || return 0
  done
  source=''
}

# Unpacks $source into the new folder $1, copies the other files from the linked release, and verifies the result.
assemble_release() (
  mkdir -m 0700 "$1" || exit
  if [ -d "$source" ]; then cp "$source/manifest.json" "$1"; else tar -xf "$source" --no-same-owner -C "$1"; fi || exit
  cd "$1" || exit
  # The copies below would follow a link.
  [ -z "$(find . ! -type d ! -type f)" ] && [ "$(measurement_of .)" = "$measurement" ] || exit
  missing=$(listed_files | cut -d' ' -f3- | while IFS= read -r path; do [ -f "$path" ] || echo "$path"; done)
  [ -z "$missing" ] || (cd "$link/" && echo "$missing" | xargs -d '\n' cp --parents -t "$1" --) || exit
  find . -type f -exec chmod 0644 {} + && find . -type d -exec chmod 0755 {} + || exit
  listed_files | sed -n 's/^0755 [0-9a-f]* //p' | xargs -r -d '\n' chmod 0755 -- || exit
  is_intact . && sync -f .
)

# Sets $target to a folder with this release. It assembles a new one unless the machine has an intact one.
prepare_release() {
  choose_source
  for target in "$(linked_release)" "$programs"/*; do
    if [ ! -L "$target" ] && [ "$target" = "${target%.new}" ] && is_intact "$target"; then return; fi
  done
  [ -n "$source" ] || [ -f "$archive" ] || refuse "$PWD/$archive is missing: put the archive from \"npm run release\" there"
  [ -n "$source" ] || refuse "$PWD/$archive is not the signed release: copy the folder again"
  unfinished=$programs/release.new
  rm -rf "$unfinished"
  if ! assemble_release "$unfinished"; then
    rm -rf "$unfinished"
    refuse "the release could not be assembled in $programs, or its files differ from the signed ones. Nothing was changed"
  fi
  first_choice=$programs/$(cut -d'"' -f8 "$unfinished/manifest.json")-$(echo "$measurement" | cut -c1-12)
  # A damaged copy may have that name, and still run.
  target=$first_choice copies=1
  while [ -e "$target" ]; do copies=$((copies + 1)) target=$first_choice.$copies; done
  mv -T "$unfinished" "$target"
}

# Installs the signature $1 of $target. It is no file of the release: it changes with the release key, and is read only at a start.
install_note() {
  cmp -s "$1" "$target/manifest.note" && return
  install -m 0644 "$1" "$programs/note.new"
  mv "$programs/note.new" "$target/manifest.note"
}

# Points the link at $target, and a second link at the release before it.
link_release() {
  linked=$(linked_release)
  if [ -n "$linked" ] && [ "$(measurement_of "$linked")" != "$measurement" ]; then ln -sfn "${linked#"$programs"/}" "$link.previous"; fi
  ln -sfn "${target#"$programs"/}" "$link"
}

# Prints the folder of the release that the systemd unit $1 runs, or nothing if it runs none.
release_of_unit() {
  program=$(readlink "/proc/$(systemctl show --value --property=MainPID "$1")/exe") || return 0
  case $program in "$programs"/*) program=${program#"$programs"/} && echo "$programs/${program%%/*}" ;; esac
}

is_linked() { find "$programs" -maxdepth 1 -type l -exec readlink -f {} + | grep -qxF "$1"; }
is_in_use() {
  grep -qsF "$1/" /proc/[0-9]*/maps || readlink /proc/[0-9]*/cwd | sed 's,$,/,' | grep -qF "$1/"
}

# The names that installers give a release: its version and measurement, or before 0.10 also the checksum of its archive.
release_names='[0-9a-f]{64}|[0-9][A-Za-z0-9.+-]*-[0-9a-f]{12}(\.[0-9]+)?'

# Whether the name $1 has the measurement of its folder, or has none. A date in the name of a copy has 12 digits too.
has_matching_name() {
  case $1 in *-*) echo "$1" | grep -qF -- "-$(measurement_of "$programs/$1" | cut -c1-12)" ;; esac
}

# Removes what an interrupted run has left, and each release that has no link and that no process uses.
# It knows the installers' folders by their names, and leaves all others alone.
remove_unused_releases() {
  for each in $(ls "$programs" | grep -Ex "(release|note|$release_names)\.new"); do rm -rf "${programs:?}/$each"; done
  for each in $(ls -t "$programs" | grep -Ex "$release_names"); do
    if [ -L "$programs/$each" ] || is_linked "$programs/$each" || ! has_matching_name "$each"; then continue; fi
    # Installers before release 0.10 made no link to the previous release, which is then the newest of the others.
    if [ ! -L "$link.previous" ]; then ln -s "$each" "$link.previous" || return; continue; fi
    if is_in_use "$programs/$each"; then continue; fi
    mv -T "$programs/$each" "$programs/$each.new"
    rm -rf "$programs/$each.new"
  done
}
