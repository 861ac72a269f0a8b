#!/usr/bin/env bash
# Installs what the end-to-end tests need besides Rust. target/foreign gets the Python clients (python), Apache Kafka's
# tools and broker (kafka), its latest clients (java-clients), our Java programs (java), kafkajs (node), our Go programs
# with franz-go, kafka-go and Sarama (go, sarama), workers of share groups (share), the brokers of other releases of
# Kafka (kafka-VERSION), Apache Flink with a job of ours (flink-jars, flink), the recipe for the tests of
# applications in Go (recipes), Avro for Java with a program of ours (avro-jars, avro), clients of a schema registry
# (serializers), Playwright with axe-core (browser), an identity provider (identity), and DuckDB (duckdb). The
# distribution has kcat, Chromium, Prometheus (prometheus), nginx (nginx), and the tools that watch and harm a broker.
# Clients are pinned to versions, most of them by hash. The script keeps what is installed already, so running it again
# costs next to nothing.
#
# `setup.sh seaweedfs` and `setup.sh minio` install only that object store, with micromamba. The tests that need it do
# so themselves.
#
# It needs the Python of .python-version, Go 1.27, Node.js 26 with npm, JDK 25 and Maven 3.10. It also needs Debian or
# Ubuntu, and root or sudo. Elsewhere, first install the packages of `install_packages`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

python=python$(< .python-version)
java_release=25
venv=target/foreign/python
kafka=target/foreign/kafka
java_clients=target/foreign/java-clients
releases=(2.8.2 3.9.1 4.4.0 ${OTTLA_KAFKA:+"$OTTLA_KAFKA"})
flink=target/foreign/flink-jars
avro=target/foreign/avro-jars
node=target/foreign/node
go=target/foreign/go
sarama=target/foreign/sarama

# Runs a command that downloads, up to three times and each time with a time limit, because networks fail for moments.
fetch() { # SECONDS COMMAND...
  local seconds=$1 try
  shift
  for try in 1 2 3; do
    timeout "$seconds" "$@" && return
    echo "try $try of 3 failed: $*" >&2
    sleep $((try * 5))
  done
  return 1
}

as_root() {
  if [[ $(id -u) == 0 ]]; then "$@"; else sudo -n "$@"; fi
}
apt() {
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=120 "$@"
}
apt_update() { apt update; }
apt_install() { apt install -y --no-install-recommends "$@"; }
export -f as_root apt apt_update apt_install

install_packages() {
  local missing=() pair
  # Each pair is a program and its package.
  for pair in kcat:kcat strace:strace valgrind:valgrind openssl:openssl perl:perl nft:nftables ip:iproute2 \
    mkfs.ext4:e2fsprogs bindfs:bindfs jq:jq; do
    PATH=$PATH:/usr/sbin:/sbin command -v "${pair%:*}" > /dev/null || missing+=("${pair#*:}")
  done
  command -v "${OTTLA_CHROMIUM:-chromium-headless-shell}" > /dev/null || missing+=(chromium-headless-shell)
  ((${#missing[@]})) || return 0
  fetch 180 bash -c apt_update
  fetch 300 bash -c 'apt_install "$@"' apt_install "${missing[@]}"
}

# Unpacks a package instead of installing it, because an installation would start a service.
unpack_package() { # PACKAGE
  local to=target/foreign/$1
  if [[ -d $to ]]; then return 0; fi
  local download=$to.new
  rm -rf "$to" "$download"
  mkdir -p "$download"
  if ! env -C "$download" timeout 120 apt-get -q download "$1"; then
    fetch 180 bash -c apt_update
    fetch 120 env -C "$download" apt-get -q download "$1"
  fi
  dpkg -x "$download/$1"_*.deb "$download"
  rm "$download/$1"_*.deb
  mv "$download" "$to"
}

install_python_clients() { # DIRECTORY MODULES
  local requirements=tests/foreign/$1/requirements.txt to=target/foreign/$1
  if cmp -s "$requirements" "$to/requirements.txt"; then return 0; fi
  rm -rf "$to"
  "$python" -m venv "$to"
  fetch 300 "$to/bin/python" -m pip install --quiet --disable-pip-version-check --require-hashes --only-binary :all: -r "$requirements"
  "$to/bin/python" -c "import $2"
  # Copied last, so that the next run replaces a venv that was not finished.
  cp "$requirements" "$to/requirements.txt"
}

has_jars() { # DIRECTORY TO
  cmp -s "tests/foreign/$1/pom.xml" "$2/pom.xml"
}
has_all_jars() {
  local version
  for version in "${releases[@]}"; do has_jars kafka-release "$kafka-$version" || return 1; done
  has_jars java "$kafka" && has_jars java-clients "$java_clients" && has_jars flink "$flink" && has_jars avro "$avro"
}
install_jars() { # DIRECTORY TO [MAVEN_OPTION...]
  local pom=tests/foreign/$1/pom.xml to=$2
  if has_jars "$@"; then return 0; fi
  rm -rf "$to"
  # Maven tries its own store of earlier downloads first, without the network.
  copy_jars "$pom" "$to" "${@:3}" -o > /dev/null 2>&1 ||
    fetch 300 bash -c 'copy_jars "$@"' copy_jars "$pom" "$to" "${@:3}"
  cp "$pom" "$to/pom.xml"
}
copy_jars() { # POM TO [MAVEN_OPTION...]
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS-}" mvn "${@:3}" -B -q -f "$1" \
    org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
    -DoutputDirectory="$PWD/$2/libs" -DincludeScope=runtime
}
export -f copy_jars

install_releases() {
  local version
  for version in "${releases[@]}"; do install_jars kafka-release "$kafka-$version" "-Dkafka.version=$version"; done
}

same_files() { # FROM TO FILE...
  local from=$1 to=$2 file
  shift 2
  for file; do cmp -s "$from/$file" "$to/$file" || return 1; done
}

compile_java() {
  compile java "$kafka" Client.java Tools.java Member.java Counter.java Registry.java
  compile login/java "$kafka" Login.java
  compile share/java "$kafka" Worker.java
  compile chaos/java "$kafka" Count.java
  compile flink "$flink" Sink.java
  compile avro "$avro" Oracle.java
}
compile() { # DIRECTORY JARS FILE...
  local from=tests/foreign/$1 to=target/foreign/$1 jars=$2 files=("${@:3}")
  if same_files "$from" "$to" "${files[@]}" && [[ -e $to/${files[0]%.java}.class ]]; then return 0; fi
  rm -rf "$to"
  javac -J-XX:TieredStopAtLevel=1 --release "$java_release" -Xlint:all,-path,-classfile -Werror -proc:none \
    -cp "$jars/libs/*" -d "$to" "${files[@]/#/$from/}"
  cp "${files[@]/#/$from/}" "$to"
}

# Stores Kafka's classes parsed and verified (AppCDS), because the tests start hundreds of JVMs. The archive lies beside
# the jars, and so goes when they are replaced. A JVM of another version ignores it.
archive_classes() {
  local archive=$kafka/classes.jsa jars="$PWD/$kafka/libs/*" home
  local java=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx512m)
  if "${java[@]}" -Xshare:on -XX:SharedArchiveFile="$archive" -cp "$jars" -version > /dev/null 2>&1; then return 0; fi
  compile class-archive "$kafka" Rehearsal.java
  home=$(mktemp -d)
  if ! {
    timeout 300 "${java[@]}" -XX:DumpLoadedClassList="$home/classes" -cp "$jars:target/foreign/class-archive" \
      Rehearsal "$home" &&
      "${java[@]}" -Xshare:dump -XX:SharedClassListFile="$home/classes" -XX:SharedArchiveFile="$archive.new" \
        -cp "$jars" &&
      mv "$archive.new" "$archive"
  } > "$home/log" 2>&1; then
    tail -n 20 "$home/log" >&2
    echo "no archive of Kafka's classes was made; the tests work without it, but take longer" >&2
  fi
  rm -rf "$home"
}

# Fails unless the first number that the command prints is the wanted version or a later one.
require() { # NAME VERSION COMMAND...
  local found
  found=$("${@:3}" 2> /dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p) || true
  printf '%s\n' "$2" "$found" | sort --version-sort --check=quiet && return
  echo "$1 $2 or later is needed, but the PATH has ${found:-none}" >&2
  return 1
}
check_toolchains() {
  local status=0
  if ! "$python" -c 'import ensurepip' 2> /dev/null; then
    echo "$python with its module venv is needed: .python-version names the version of the pinned wheels" >&2
    status=1
  fi
  require Go 1.27 go env GOVERSION || status=1
  require Node.js 26 node --version || status=1
  require JDK "$java_release" javac --version || status=1
  has_all_jars || require Maven 3.10 mvn --batch-mode --version || status=1
  return "$status"
}

install_node_modules() { # DIRECTORY
  local from=tests/foreign/$1 to=target/foreign/$1
  if same_files "$from" "$to" package-lock.json && [[ -x $to/bin/node ]]; then return 0; fi
  rm -rf "$to"
  mkdir -p "$to/bin"
  cp "$from/package.json" "$from/package-lock.json" "$to"
  fetch 180 env -C "$to" npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
  ln -s "$(command -v node)" "$to/bin/node"
}

install_go_client() {
  build_go tests/foreign/go "$go" client.go lag.go records.go serve.go member.go franz.go segmentio.go transact.go
  build_go tests/foreign/sarama "$sarama" main.go
  build_go tests/foreign/login/go target/foreign/login/go main.go
  build_go tests/foreign/chaos/go target/foreign/chaos/go main.go
  build_go tests/foreign/share/go target/foreign/share/go main.go
  build_go tests/foreign/recipes/go target/foreign/recipes/go orders_test.go
  build_go tests/foreign/serializers/go target/foreign/serializers/go main.go formats.go
}
build_go() { # FROM TO FILE...
  local from=$1 to=$2 files=(go.mod go.sum "${@:3}") build=(build)
  if [[ $3 == *_test.go ]]; then build=(test -c); fi
  if same_files "$from" "$to" "${files[@]}" && [[ -x $to/serve ]]; then return 0; fi
  rm -rf "$to"
  mkdir -p "$to"
  fetch 180 env -C "$from" GOFLAGS=-mod=readonly go mod download
  env -C "$from" GOFLAGS=-mod=readonly CGO_ENABLED=0 go "${build[@]}" -trimpath -o "$PWD/$to/serve" .
  cp "${files[@]/#/$from/}" "$to"
}

# Installs all clients in parallel, because each waits for the network most of the time.
install_clients() {
  local pids=() pid status=0
  install_python_clients python 'confluent_kafka, kafka, aiokafka' & pids+=($!)
  install_python_clients serializers/python 'confluent_kafka.schema_registry, fastavro' & pids+=($!)
  install_python_clients duckdb duckdb_cli & pids+=($!)
  # Maven runs once at a time, because its store of downloads is not safe for several processes.
  (
    install_jars java "$kafka"
    install_jars java-clients "$java_clients"
    install_jars flink "$flink"
    install_jars avro "$avro"
    install_releases &
    compile_java
    archive_classes
    wait $!
  ) & pids+=($!)
  install_node_modules node & pids+=($!)
  install_node_modules browser & pids+=($!)
  install_node_modules identity & pids+=($!)
  install_node_modules serializers/node & pids+=($!)
  install_go_client & pids+=($!)
  for pid in "${pids[@]}"; do wait "$pid" || status=$?; done
  return "$status"
}

install_from_conda() { # DIRECTORY PACKAGE=VERSION...
  local to=$PWD/target/foreign/$1
  shift
  if [[ -e $to/packages && $(< "$to/packages") == "$*" ]]; then return 0; fi
  command -v micromamba > /dev/null || return 1
  rm -rf "$to"
  fetch 300 micromamba create --quiet --yes --prefix "$to" --channel conda-forge "$@"
  echo "$*" > "$to/packages"
}

# A second run, such as that of .ci/scripts, waits for the first one instead of removing its unfinished directories.
mkdir -p target/foreign
exec 9> target/foreign/setup.lock
flock 9

case ${1-} in
  seaweedfs)
    install_from_conda seaweedfs seaweedfs=4.18
    exit
    ;;
  minio)
    install_from_conda minio minio-server=2025.01.20.14.49.07 minio-client=2025.08.13.08.35.41
    exit
    ;;
esac

check_toolchains
install_packages
unpack_package prometheus
unpack_package nginx
install_clients
kcat -V 2>&1 | grep Version
strace -V | head -n 1
"$venv/bin/python" -c 'import confluent_kafka as c; print("confluent-kafka", c.version(), "on librdkafka", c.libversion()[0])'
"$venv/bin/python" -m pip list --disable-pip-version-check 2> /dev/null | grep -E 'kafka'
"$node/bin/node" -p '"node " + process.version + ", kafkajs " + require("./'"$node"'/node_modules/kafkajs/package.json").version'
grep -hoE '(franz-go|kafka-go|sarama) v.*' tests/foreign/{go,sarama}/go.mod
java -cp "$kafka/libs/*" org.apache.kafka.tools.DumpLogSegments --version
