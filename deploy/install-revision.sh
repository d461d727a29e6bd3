# Keeps an installer from going back to an older folder, and from erasing a file that somebody has edited.
# An installer reads revision.env first, and sets $record to a folder in which the machine keeps three files:
#   revision              the last revision that was installed to its end
#   revision.attempted    the last revision whose installation has begun
#   revision.checksums    the checksums of the files that those two may have installed
# Every installer has these options:
#   --check            only lists what an installation would mend, such as a stopped timer
#   --discard-edits    replaces files that were edited on this machine
#   --allow-older      installs a folder that is older than the installed one, or is from another copy of the deployment
refuse() { echo "error: $*" >&2; exit 1; }

only_checks='' discard_edits='' allow_older=''
take_option() {
  case $1 in
    --check) only_checks=yes ;;
    --discard-edits) discard_edits=yes ;;
    --allow-older) allow_older=yes ;;
    *) refuse "unknown option $1: the first lines of install.sh and install-revision.sh list the options" ;;
  esac
}

require_system() {
  [ "$(id -u)" = 0 ] || refuse 'run this as root'
  /sbin/ldconfig -p | grep -q 'libatomic\.so\.1 ' || refuse 'Node.js needs the package libatomic1 (libatomic on RHEL): install it, and run this again'
}

# Whether the machine has a revision that this folder does not descend from.
is_older() {
  [ -z "$allow_older" ] && [ -s "$record/revision.attempted" ] || return 1
  case " $revisions " in *" $(cat "$record/revision.attempted") "*) return 1 ;; esac
}
older="this folder is older than the installed one, or is for another machine. Generate it from the newest copy of the deployment's folder. If that copy is lost, pass --allow-older"

checksum() { sha256sum <"$1" | cut -d' ' -f1; }

# A machine of release 0.8 or earlier has no record, so the folder brings the checksums of that release's files.
recorded_checksums() { cat "$record/revision.checksums" 2>/dev/null || echo "$inherited_checksums"; }
is_recorded() {
  sum=$(checksum "$1")
  recorded_checksums | grep -q "$sum"
}

# Refuses to replace or delete the file $1, unless "holdfast deploy" has written it. The file $2 would replace it.
require_unedited() {
  [ -z "$discard_edits" ] && [ -f "$1" ] || return 0
  is_recorded "$1" || cmp -s "$1" "${2:-}" ||
    refuse "$1 was edited, and this folder would erase that edit. Put the change into the deployment file, and then pass --discard-edits"
}

# Copies the file $1 to $2, with further options for install. Half a file, as a full disk leaves it, would pass for an edit.
put() (
  from=$1 to=$2 temporary=${2%/*}/.${2##*/}.new
  shift 2
  install -D -m 0644 "$@" "$from" "$temporary" || { rm -f "$temporary"; exit 1; }
  mv -T "$temporary" "$to"
)

write_record() {
  cat >"$record/$1.new"
  chmod 0644 "$record/$1.new"
  sync "$record/$1.new"
  mv "$record/$1.new" "$record/$1"
}

# Call it before the first change, so that an interrupted installation passes neither for an edit nor for an older one.
begin_revision() {
  mkdir -p "$record"
  { recorded_checksums; cat checksums; } | sort -u | write_record revision.checksums
  echo "$revision" | write_record revision.attempted
}

# The arguments are further files that this run has installed, and that "holdfast deploy" does not generate.
finish_revision() {
  {
    cat checksums
    for file; do [ ! -f "$file" ] || sha256sum "$file"; done
  } | write_record revision.checksums
  echo "$revision" | write_record revision
}
