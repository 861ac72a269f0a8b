# Publishes the packages of a tag such as v1.2.3. The logic is in scripts, which run on any Linux machine.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  packages:
    strategy:
      matrix:
        # No cross-compilation, because a profile-guided build runs its binary.
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check the tag
        run: packaging/release notes "$GITHUB_REF_NAME"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # Maven is the runner's.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Install Rust
        run: |
          rustup toolchain install 1.100 --profile minimal --component llvm-tools
          rustup default 1.100
      - name: Build the packages
        run: packaging/portable packaging/build --all
        env:
          CONTAINER_ENGINE: docker
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ runner.arch }}
          path: |
            target/packages/*.tar.gz
            target/packages/*.image.tar
            target/packages/*.deb
            target/packages/*.whl
            target/packages/*.npm.tgz
            target/packages/*.jar
            target/packages/THIRD-PARTY-LICENSES
            target/packages/SHA256SUMS
          if-no-files-found: error

  publish:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          path: target/architectures
      - name: Add the Helm chart and the checksums
        run: packaging/release collect target/assets target/architectures/{X64,ARM64}
      - name: Publish
        run: |
          packaging/release notes "$GITHUB_REF_NAME" > target/notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file target/notes.md target/assets/*
        env:
          GH_TOKEN: ${{ github.token }}
