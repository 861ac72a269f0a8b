#!/usr/bin/env bash
# Installs the modules and clients of the named suites in target/foreign/testcontainers, and compiles the suites:
# `setup.sh [java] [python] [go] [node]`. It keeps what is installed already.
#
# It needs JDK 25 with Maven 3.10, the Python of python/.python-version, Go 1.27, and Node.js 26 with npm.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
installed=$(realpath --canonicalize-missing ../../target/foreign/testcontainers)

# Runs `install_SUITE` in an empty directory `to`, unless the list of its libraries is unchanged.
install_once() { # SUITE LIST
  if cmp -s "$1/$2" "$to/installed"; then return 0; fi
  rm -rf "$to"
  mkdir -p "$to"
  "install_$1"
  # Copied last, so that the next run repeats an installation that was not finished.
  cp "$1/$2" "$to/installed"
}

install_java() {
  mvn -B -q -f java/pom.xml org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
    -DoutputDirectory="$to/libs"
}

install_python() {
  "python$(< python/.python-version)" -m venv "$to"
  "$to/bin/pip" install --quiet --disable-pip-version-check --require-hashes --only-binary :all: \
    -r python/requirements.txt
}

install_node() {
  cp node/package{,-lock}.json "$to"
  env -C "$to" npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
  # The suite runs with another HOME, where a version manager would not find this Node.js.
  ln -s "$(node --print process.execPath)" "$to/node"
}

for suite; do
  to=$installed/$suite
  case $suite in
    java)
      install_once java pom.xml
      javac --release 25 -Xlint:all,-path,-classfile -Werror -proc:none -cp "$to/libs/*" -d "$to/classes" java/*.java
      ;;
    python) install_once python requirements.txt ;;
    go) env -C go GOFLAGS=-mod=readonly CGO_ENABLED=0 go test -c -trimpath -o "$to/test" . ;;
    node) install_once node package-lock.json ;;
  esac
done
