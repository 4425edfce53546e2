# The tiers of tests/run. This workflow has not run on GitHub.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

# A new commit of a pull request cancels the run of the previous one.
concurrency:
  group: test-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

env:
  # Its cases are not ours to distribute. Any other step that cannot run is a failure.
  RECADERO_TEST_MAY_SKIP: cases of conditions

jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      # tests/run installs Debian's packages. The version is fixed, because each new Clippy has new lints.
      image: rust:1.100.1-bookworm
      # Tests create namespaces and mount file systems in them, which Docker's defaults forbid.
      options: --privileged
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/set-up
        with:
          cache: ci
      - run: rustup component add clippy rustfmt
      - run: .ci/run

  long:
    # At night, on request, and for a release.
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        part: [long, ops, clients, servers, upgrades, egress, life, load, archive, bugs]
    runs-on: ubuntu-24.04
    container:
      # The newest stable Rust, which also builds the binaries of a release.
      image: rust:1-bookworm
      options: --privileged
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          # The part `upgrades` builds earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
        with:
          cache: ${{ matrix.part }}
      - run: tests/run --all --afresh ${{ matrix.part }}
