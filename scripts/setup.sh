#!/bin/bash
# Makes this machine ready to run Holdfast, and does nothing when it is ready already. Called by every script beside it.
#
#   scripts/setup.sh              what a node, a client and the tests need
#   scripts/setup.sh --chromium   also the browser that passkey tests drive
#   scripts/setup.sh --browsers   also Firefox and WebKitGTK, for the web client's main path
#   scripts/setup.sh --go         also programs of others for transparency logs, for comparison tests; needs Go 1.27 on the PATH
#   scripts/setup.sh --python     also the Python of .python-version with the libraries of the tests; needs micromamba
#   scripts/setup.sh --postgres   also PostgreSQL's programs, for tests of stores in a database; no server is started or left
#   scripts/setup.sh --modules    also other PKCS#11 modules, for `holdfast dev up --module` and tests; no server is started or left
#   scripts/setup.sh --kryoptic   also kryoptic, a PKCS#11 token that is built from its crates, where micromamba is installed
#   scripts/setup.sh --store      also S3-compatible stores for tests: MinIO and Garage, where micromamba is installed
#   scripts/setup.sh --model      also spin and tcc, for the model of the protocol
#   scripts/setup.sh --tools      also other backup programs, for tests of `holdfast exec`
#   scripts/setup.sh --kotlin     also JDK 25 and Gradle where micromamba can install them, for the Kotlin library
#   scripts/setup.sh --sqlcipher  also SQLCipher, for the recipe that backs up its databases
#   scripts/setup.sh --argon2     also the reference program of Argon2, for the benchmark of the packages for phones
#   scripts/setup.sh --shells     also zsh and fish, for tests of completion
#   scripts/setup.sh --clock      also libfaketime, for tests of a node whose clock is wrong
#   scripts/setup.sh --appliance  also what builds the image of an appliance, and QEMU with a software TPM to run it
#   scripts/setup.sh --prometheus also Prometheus's programs, for tests of the alarms; no server is started or left
#   scripts/setup.sh --haproxy    also HAProxy, for tests of the PROXY protocol; no server is started or left
#   scripts/setup.sh --containers also docker-compose and Kubernetes where micromamba is installed; no server is started or left
#   scripts/setup.sh --kubelet    also containerd, runc and network plugins, for a Kubernetes that runs pods; no server is started or left
#   scripts/setup.sh --kubectl    also kubectl alone, where micromamba is installed
#   scripts/setup.sh --hosts      also systemd-nspawn, podman and, as root, a Debian for them to run; no server is started or left
#   scripts/setup.sh --scanner    also osv-scanner where micromamba can install it, for scripts/vulnerabilities
#   scripts/setup.sh --restic     also conda-forge's restic where micromamba can install it, for the benchmark of histories
#   scripts/setup.sh --packages   also what tests the npm packages: Node 22, Deno, Hermes, webpack, better-sqlite3
#   scripts/setup.sh --reference  also TypeDoc, for the API reference in the npm packages and the site
#   scripts/setup.sh --mutants    also StrykerJS, for `npm run mutants`
#   scripts/setup.sh --site       also VitePress and Mermaid, for `npm run site`
#   scripts/setup.sh --swift      also Swift, for the package of iOS apps
#   scripts/setup.sh --windows    also Wine and Node for Windows, on x86-64
#   scripts/setup.sh --matrix     also Synapse and matrix-js-sdk, for the example; no server is started or left
#   scripts/setup.sh --keycloak   also Keycloak where micromamba can install Java, for its recipe; no server is started or left
#   scripts/setup.sh --releases   also a checkout of the last release with its own packages, for tests of compatibility
#   scripts/setup.sh --image      also buildah, a registry, and syft and cosign where micromamba can install them
#   scripts/setup.sh --strict     fails if a tool cannot be had. Without this flag it says so, and that tool's tests are skipped.
#
# Without flags, a bare Debian 12 or 13 is enough. The tools behind the flags are those of Debian 12.
# Any npm from version 9 on installs the packages of package-lock.json, among them the Node runtime that everything else runs on.
# Packages come in without their install scripts (package.json denies them in "allowScripts"); pkcs11js, which has to be
# compiled, is built by scripts/build-provider.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/lib/help.sh"

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

packages=(ca-certificates curl git libatomic1 softhsm2 opensc age zstd attr acl rsync e2fsprogs g++ make python3)
tools=()
package_tools=no
reference=no
mutants=no
site=no
prometheus=no
haproxy=no
kubelet=no
java=no
scanner=no
restic=no
releases=no
hosts=no
go=no
opencryptoki=no
kryoptic=no
python=no
image=no
swift=no
windows=no
matrix=no
keycloak=no
strict=no
conda=()
for flag in "$@"; do
  case $flag in
    --chromium) tools+=(chromium-headless-shell) ;;
    --browsers) tools+=(firefox-esr webkit2gtk-driver xvfb) ;;
    --go) tools+=(openssh-client); go=yes ;;
    --python) python=yes ;;
    --postgres) tools+=(postgresql) ;;
    --modules) tools+=(libnss3 libnss3-tools mount p11-kit p11-kit-modules swtpm libtpm2-pkcs11-1); opencryptoki=yes ;;
    --kryoptic) tools+=(libclang1-14 libclang-common-14-dev libsqlite3-dev); kryoptic=yes ;;
    --store) conda+=(minio-server garage) ;;
    --model) tools+=(spin tcc) ;;
    --tools) tools+=(restic borgbackup rclone duplicity) ;;
    --kotlin) tools+=(unzip); java=yes ;;
    --sqlcipher) tools+=(sqlcipher) ;;
    --argon2) tools+=(argon2) ;;
    --shells) tools+=(zsh fish) ;;
    --clock) tools+=(libfaketime) ;;
    --appliance) tools+=(qemu-system-x86 ovmf swtpm swtpm-tools tpm2-tools libtss2-tcti-swtpm0 socat erofs-utils cryptsetup-bin mtools fdisk cpio kmod) ;;
    --containers) tools+=(socat); conda+=(docker-compose etcd kubernetes-client kubernetes-server) ;;
    --kubelet) tools+=(libseccomp2 iptables iproute2); kubelet=yes ;;
    --kubectl) conda+=(kubernetes-client) ;;
    --hosts) tools+=(systemd-container mmdebstrap openssh-client podman buildah crun netavark slirp4netns iptables iproute2); hosts=yes ;;
    --prometheus) prometheus=yes ;;
    --haproxy) tools+=(liblua5.3-0 libopentracing-c-wrapper0); haproxy=yes ;;
    --scanner) scanner=yes ;;
    --restic) restic=yes ;;
    --packages) package_tools=yes ;;
    --reference) reference=yes ;;
    --mutants) mutants=yes ;;
    --site) site=yes ;;
    --swift) tools+=(libjavascriptcoregtk-4.1-dev libssl-dev zlib1g-dev libedit2 libncurses6 libsqlite3-dev libxml2 mount); swift=yes ;;
    --windows) tools+=(wine64); windows=yes ;;
    --matrix) tools+=(python3-venv); matrix=yes ;;
    --keycloak) java=yes; keycloak=yes ;;
    --releases) releases=yes ;;
    --image) tools+=(buildah debootstrap docker-registry); image=yes ;;
    --strict) strict=yes ;;
    *) echo "setup: unknown flag $flag (--help lists them)" >&2; exit 2 ;;
  esac
done

say() { echo "setup: $*" >&2; }
die() { say "FAILED: $1"; say "next step: $2"; exit 1; }

# without TOOL REASON: for a tool that only some tests need.
without() {
  [ $strict = no ] || die "cannot install $1, because $2" 'mend that, then run this again'
  say "without $1, because $2: some tests will be skipped"
}

# First of all, because other systems may lack the commands below, such as flock.
in_containers='run `docker compose up`, which needs only Docker or Podman (docs/use/containers.md)'
command -v dpkg-query >/dev/null || die 'the scripts need Debian or Ubuntu' "$in_containers"

# Two scripts started at once must not install into the same folder.
exec 9<"${BASH_SOURCE[0]}"
flock 9

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
log=$work/log

# quietly WHAT NEXT_STEP COMMAND...: prints one line of progress, and the command's output only if it fails.
quietly() {
  local what=$1 next=$2
  shift 2
  say "$what ..."
  "$@" </dev/null >"$log" 2>&1 && return
  tail -n 40 "$log" >&2
  die "$what" "$next"
}

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

# require_root WHAT NEXT_STEP: says why sudo asks for a password, before it does.
require_root() {
  if [ "$(id -u)" = 0 ] || sudo -n true 2>/dev/null; then return; fi
  command -v sudo >/dev/null || die "installing $1 needs root, and sudo is not installed" "$2"
  say "installing $1 needs root, so sudo may ask for your password"
  sudo true || die 'sudo refused, or has no terminal at which to ask for your password' "$2"
}

install_debian_packages() {
  local missing=() package
  for package; do
    [ "$(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done
  [ ${#missing[@]} = 0 ] && return
  local by_hand="as root: apt-get update && apt-get install -y --no-install-recommends ${missing[*]}"
  require_root "${missing[*]}" "$by_hand"
  quietly 'reading the package lists of Debian' 'check the network and /etc/apt/sources.list, then run this again' \
    as_root apt-get -q update
  # Debian's package makes a database and starts it as a service, unless this file is there first. Tests start their own.
  if [[ " ${missing[*]} " = *' postgresql '* ]]; then
    as_root mkdir -p /etc/postgresql-common/createcluster.d
    echo 'create_main_cluster = false' | as_root tee /etc/postgresql-common/createcluster.d/holdfast.conf >/dev/null
  fi
  quietly "installing ${missing[*]}" "$by_hand" \
    as_root env DEBIAN_FRONTEND=noninteractive apt-get -q install -y --no-install-recommends "${missing[@]}"
}

# Tells whether node_modules matches package-lock.json, by npm's own list of installed packages. Only packages for other
# platforms may be missing.
installed_as_locked() {
  [ -f node_modules/.package-lock.json ] && node -e '
    const read = (file) => JSON.parse(require("fs").readFileSync(file, "utf8")).packages;
    const installed = read("node_modules/.package-lock.json");
    const locked = read("package-lock.json");
    const ours = { os: process.platform, cpu: process.arch, libc: "glibc" };
    const forHere = (p) => p.cpu !== undefined && ["os", "cpu", "libc"].every((what) => p[what] === undefined || p[what].includes(ours[what]));
    const mayMiss = (p) => p.optional === true && !forHere(p);
    const fits = ([path, p]) => {
      const found = installed[path];
      return path === "" || (found === undefined ? mayMiss(p) : found.version === p.version && found.integrity === p.integrity);
    };
    process.exit(Object.entries(locked).every(fits) && Object.keys(installed).every((path) => locked[path]) ? 0 : 1);
  '
}

case $(uname -m) in
  x86_64) arch=x64 ;;
  aarch64) arch=arm64 ;;
  *) die "no Node runtime for $(uname -m)" 'use a machine with an x86-64 or arm64 processor' ;;
esac
runtime=node_modules/node-linux-$arch
addon=node_modules/pkcs11js/build/Release/pkcs11.node
stamp=node_modules/.holdfast-setup
registry='check the network and `npm config get registry`, then run this again'

has_usable_npm() {
  local version
  version=$(npm --version 2>/dev/null) && [ "${version%%.*}" -ge 9 ] && node -e '' 2>/dev/null
}

# A version manager's npm may be too old, or only a shim that leads to none.
ensure_npm() {
  has_usable_npm && return
  install_debian_packages nodejs npm
  hash -r
  has_usable_npm || die "$(command -v npm) does not run, or is older than version 9" 'install a newer Node.js, then run this again'
}

install_npm_packages() {
  local wanted
  wanted="$arch $(cat package-lock.json scripts/build-provider | sha256sum)"
  [ "$(cat $stamp 2>/dev/null)" = "$wanted" ] && [ -x node_modules/.bin/node ] && [ -d $runtime/include ] && [ -f $addon ] && return
  ensure_npm
  if ! installed_as_locked; then
    # Not `npm ci`: npm 11 refuses a lock that lacks optional packages of other platforms, and a registry may not have those.
    # installed_as_locked then compares each package's integrity hash with the lock.
    quietly 'installing the npm packages of package-lock.json' "$registry" npm install --no-save --include=dev --include=optional --ignore-scripts --no-audit --no-fund
    # With an old Node.js, npm silently skips optional packages that need a newer one. The new runtime is installed by now.
    installed_as_locked || quietly 'installing the npm packages again, under their own Node' "$registry" \
      env PATH="$root/$runtime/bin:$PATH" npm install --no-save --include=dev --include=optional --ignore-scripts --no-audit --no-fund
    installed_as_locked || die 'npm did not install what package-lock.json says' 'remove node_modules and run this again'
  fi
  # npm 9 does not link the command of an optional package.
  ln -sf ../node-linux-$arch/bin/node node_modules/.bin/node
  # build-provider then compiles it, for this runtime and with the hardening flags.
  rm -rf node_modules/pkcs11js/build
  echo "$wanted" >$stamp
}

# install_apart WHAT SOURCE FOLDER: for tools that few need, or that bring another Node.js or TypeScript.
install_apart() {
  local lock=$2/package-lock.json folder=node_modules/$3
  cmp -s "$lock" "$folder/installed" && return
  mkdir -p "$folder"
  cp "$2/package.json" "$lock" "$folder"
  quietly "installing $1" "$registry" \
    env PATH="$root/node_modules/.bin:$PATH" npm ci --prefix "$folder" --legacy-peer-deps --ignore-scripts --no-audit --no-fund
  cp "$lock" "$folder/installed"
}

# install_programs PACKAGE PATH...: takes them out of Debian's package, because the package would also start a service.
install_programs() {
  local package=$1 bin=node_modules/.bin folder path
  shift
  [ -x "$bin/$(basename "${!#}")" ] && return
  folder=$(mktemp -d)
  (cd "$folder" && quietly "fetching Debian's $package" 'as root: apt-get update, then run this again' apt-get -q download "$package")
  for path; do
    dpkg-deb --fsys-tarfile "$folder"/*.deb | tar -xO ".$path" >"$folder/program"
    install -m 0755 "$folder/program" "$bin/${path##*/}"
  done
  rm -r "$folder"
}

# download_from_debian SUITE FOLDER PACKAGE...: installs nothing. apt verifies Debian's signature, and keeps the package list
# apart from the system's, for the next call.
download_from_debian() (
  suite=$1 state=$work/$1
  cd "$2" && shift 2 && mkdir -p "$state/lists/partial" || exit
  mirror=$("$root/scripts/setup/debian-mirror")
  # In Debian's images, a hook of `update` would remove what the system's apt is installing meanwhile.
  echo '#clear APT::Update;' >"$state/apt.conf"
  apt=(apt-get -q -c "$state/apt.conf" -o "Dir::Etc::SourceList=$state/sources.list" -o Dir::Etc::SourceParts=/dev/null
    -o "Dir::State::Lists=$state/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$state"
    -o Dir::Cache::pkgcache=pkgcache.bin -o Acquire::Languages=none)
  if [ ! -f "$state/updated" ]; then
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$state/sources.list"
    "${apt[@]}" update && touch "$state/updated" || exit
  fi
  "${apt[@]}" download "$@"
)

# unpack_from_debian_14 FOLDER PACKAGE...
unpack_from_debian_14() (
  download_from_debian forky "$@" && cd "$1" || exit
  for package in ./*.deb; do dpkg-deb -x "$package" . || exit; done
)

# Debian 12's openCryptoki has no elliptic curves. This takes that of Debian 14 out of its packages, with the libraries that
# it needs. scripts/opencryptoki runs it.
install_opencryptoki() {
  local installed=node_modules/.opencryptoki folder
  [ -d $installed ] && return
  folder=$(mktemp -d node_modules/.opencryptoki-XXXXXX)
  say 'fetching openCryptoki from Debian 14 ...'
  if unpack_from_debian_14 "$folder" opencryptoki libopencryptoki0 libc6 libcap2 libldap2 libssl3t64 libzstd1 openssl-provider-legacy \
    zlib1g </dev/null >"$log" 2>&1; then
    mkdir "$folder/kept"
    mv "$folder"/usr/lib/*-linux-gnu "$folder/kept/lib"
    mv "$folder"/{usr/sbin,etc/opencryptoki/strength.conf} "$folder/kept"
    mv "$folder/kept" $installed
  else
    without 'openCryptoki' 'apt cannot get it from Debian 14'
  fi
  rm -r "$folder"
}

# Go's cache makes a second build short. Optimising the programs would take longer than all their runs.
build_go_programs() {
  local program
  # The PATH begins with /usr/bin, where Debian's Go may be. That one is too old to read go.mod.
  for program in $(type -ap go); do
    "$program" -C test/interop list -m >/dev/null 2>&1 || continue
    quietly 'building the Go programs' 'check the network and `go env GOPROXY`, then run this again' env CGO_ENABLED=0 \
      "$program" -C test/interop build -buildvcs=false -trimpath -gcflags='all=-N -l -dwarf=false' -o "$root/node_modules/.interop/" ./... tool
    return
  done
  die 'no Go on the PATH is as new as test/interop/go.mod asks' 'install it from https://go.dev/dl, then run this again'
}

install_python() {
  local folder=$root/node_modules/.python pins=test/requirements.txt version
  version=$(<.python-version)
  cat .python-version $pins | cmp -s - "$folder/installed" && return
  command -v micromamba >/dev/null || die "installing Python $version needs micromamba" 'install micromamba, then run this again'
  rm -rf "$folder"
  quietly "installing Python $version from conda-forge" 'check the network, then run this again' \
    micromamba create -y -p "$folder" --override-channels -c conda-forge "python=$version" pip
  quietly "installing the libraries of $pins" 'check the network and `pip config list`, then run this again' \
    "$folder/bin/python3" -s -m pip install --only-binary :all: --requirement $pins
  cat .python-version $pins >"$folder/installed"
}

# Installs programs that Debian lacks, apart from everything else. Tests that need a missing one are skipped.
install_from_conda_forge() {
  local folder=node_modules/.conda there
  there=$(cat $folder/installed 2>/dev/null) || true
  # Keep what an earlier call installed.
  # shellcheck disable=SC2046,SC2086
  set -- $(printf '%s\n' "$@" $there | sort -u)
  [ "$there" = "$*" ] && return
  command -v micromamba >/dev/null || { without "$*" "micromamba is missing"; return; }
  rm -rf $folder
  quietly "installing $* from conda-forge" 'check the network, then run this again' \
    micromamba create -y -p "$root/$folder" --override-channels -c conda-forge "$@"
  echo "$*" >$folder/installed
}

# try_conda_forge FOLDER PROGRAM PACKAGE...: each has a folder of its own, so that a machine that cannot get it still gets
# the other programs.
try_conda_forge() {
  local folder=$root/node_modules/$1 program=$2
  shift 2
  [ -x "$folder/bin/$program" ] && return
  rm -rf "$folder"
  micromamba create -y -p "$folder" --override-channels -c conda-forge "$@" </dev/null >"$log" 2>&1 && return
  rm -rf "$folder"
  without "$*" "micromamba is missing or cannot install it"
}

install_java() {
  local system_roots=/etc/ssl/certs/java/cacerts security=node_modules/.jdk/lib/jvm/lib/security
  try_conda_forge .jdk javac openjdk=25
  try_conda_forge .gradle gradle --no-deps gradle=9.3.1
  # Like Debian's JDK, it trusts the system's certificate authorities, among which may be that of a proxy.
  if [ -d $security ] && [ -f $system_roots ]; then ln -sf $system_roots $security/cacerts; fi
}

build_kryoptic() {
  local built_by=node_modules/.kryoptic/built-by
  cmp -s scripts/setup/build-kryoptic $built_by && return
  rm -rf node_modules/.kryoptic
  command -v micromamba >/dev/null || { without kryoptic 'micromamba is missing'; return; }
  say 'building kryoptic, which takes some minutes ...'
  if scripts/setup/build-kryoptic </dev/null >"$log" 2>&1; then
    cp scripts/setup/build-kryoptic $built_by
  else
    tail -n 20 "$log" >&2
    without kryoptic 'its crates or its compiler cannot be had, or it does not build'
  fi
}

# Tests check out an earlier release when they need it, because few of them do.
check_out_last_release() {
  local commit
  commit=$(node_modules/.bin/node -p 'require("./test/compat/releases.ts").LAST_RELEASE.commit')
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    without "release $commit" "this clone lacks its history"
  elif [ ! -f "${HOLDFAST_RELEASES:-.cache/releases}/$commit/.ready" ]; then
    quietly "checking out release $commit" "$registry" scripts/checkout-release "$commit"
  fi
}

# The root file system of the hosts and containers that tests start (test/docs/sandbox.ts).
# Its sshd is off, because the hosts share this machine's network. A test starts it on a free port.
make_debian() {
  local archive=.cache/debian.tar mirror
  [ -f $archive ] && return
  [ "$(id -u)" = 0 ] || { without 'a Debian for hosts and containers' 'that needs root'; return; }
  mirror=$("$root/scripts/setup/debian-mirror")
  mkdir -p .cache
  apt-config dump | grep -iE '^Acquire::(.*::Proxy|Check-)' >"$work/apt.conf" || true
  quietly 'making a Debian for hosts and containers' 'check the network, then run this again' \
    mmdebstrap --variant=apt --format=tar --aptopt="$work/apt.conf" --customize-hook='chroot "$1" systemctl disable ssh' \
    --include=systemd-sysv,dbus,libatomic1,softhsm2,opensc,curl,ca-certificates,procps,lego,pebble,openssh-server,sudo bookworm $archive.new ${mirror:+"$mirror"}
  mv $archive.new $archive
}

verify() {
  local again='remove node_modules and run this again'
  [[ $(node_modules/.bin/node --version) == v26.* ]] || die 'node_modules/.bin/node is not Node 26' "$again"
  node_modules/.bin/node -e 'require("pkcs11js")' 2>"$log" || { cat "$log" >&2; die 'pkcs11js does not load' "$again"; }
  [ -f /usr/lib/softhsm/libsofthsm2.so ] || die 'libsofthsm2.so is missing' 'as root: apt-get install --reinstall libsofthsm2'
  node_modules/.bin/node -e 'for (const name of fs.globSync("src/**/*.{c,cc}")) require(`./${name.replace(/c+$/, "node")}`)' 2>"$log" ||
    { cat "$log" >&2; die 'our addons do not load' 'remove src/*/*/*.node, and run this again'; }
}

# A release's own setup.sh may call apt too, and only one apt can run at a time.
from_debian_12() {
  install_debian_packages "${tools[@]}"
  [ $prometheus = no ] || install_programs prometheus /usr/bin/promtool /usr/bin/prometheus
  [ $haproxy = no ] || install_programs haproxy /usr/sbin/haproxy
  if [ $kubelet = yes ]; then
    install_programs containerd /usr/bin/{containerd,containerd-shim-runc-v2,ctr}
    install_programs runc /usr/sbin/runc
    install_programs containernetworking-plugins /usr/lib/cni/{ptp,host-local,loopback}
  fi
  [ $hosts = no ] || make_debian
  [ $releases = no ] || check_out_last_release
  # Here, because it needs Debian's libclang.
  [ $kryoptic = no ] || build_kryoptic
  # Here, because it needs Debian's Python.
  [ $matrix = no ] || install_synapse
}

from_debian_13() {
  . scripts/setup/install-swift.sh
  [ $swift = no ] || install_swift
}

from_debian_14() {
  [ $opencryptoki = no ] || install_opencryptoki
}

from_go_modules() {
  [ $go = no ] || build_go_programs
}

from_registries() {
  [ $package_tools = no ] || install_apart 'Node 22, npm 11, Deno, Hermes and webpack' scripts/packages/tools .package-tools
  [ $reference = no ] || install_apart TypeDoc scripts/reference .reference
  [ $mutants = no ] || install_apart StrykerJS scripts/mutants .mutants
  [ $site = no ] || install_apart 'VitePress and Mermaid' scripts/site .site
  [ $matrix = no ] || install_apart matrix-js-sdk examples/matrix .matrix
  [ $windows = no ] || npm_config_os=win32 install_apart 'Node for Windows' scripts/windows .windows
  [ $java = no ] || install_java
  [ $keycloak = no ] || install_keycloak
  [ $scanner = no ] || try_conda_forge .scanner osv-scanner osv-scanner=2.2.2
  [ $image = no ] || try_conda_forge .image-tools cosign cosign syft
  [ $restic = no ] || try_conda_forge .restic restic restic=0.18.1
  [ $python = no ] || install_python
  [ ${#conda[@]} = 0 ] || install_from_conda_forge "${conda[@]}"
}

install_debian_packages "${packages[@]}"
. scripts/setup/system-tools.sh
install_npm_packages
[ -f $addon ] || say 'building pkcs11js and our addons ...'
scripts/build-provider >"$log" 2>&1 || { cat "$log" >&2; die 'building the addons' 'see the compiler messages above'; }
verify

# A question for the password would be lost among the messages of the jobs below.
[ "$(id -u)" = 0 ] || install_debian_packages "${tools[@]}"

. scripts/setup/install-servers.sh

# At the same time, because each waits for downloads or uses only one core.
started=()
for source in from_debian_12 from_debian_13 from_debian_14 from_go_modules from_registries; do
  log=$work/$source.log $source &
  started+=($!)
done
# Background jobs of a script ignore Ctrl-C.
trap 'kill "${started[@]}" 2>/dev/null; exit 130' INT
status=0
for pid in "${started[@]}"; do wait "$pid" || status=1; done
exit $status
