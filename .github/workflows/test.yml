# The tiers of tests/run, and the minimum version of Rust. This workflow has not run on GitHub.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tests:
    # The long tier runs at night and on request.
    runs-on: ubuntu-24.04
    container:
      # tests/run installs Debian's packages.
      image: rust:1-bookworm
      # Tests create namespaces and mount file systems in them, which Docker's defaults forbid.
      options: --privileged
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with:
          # The long tier builds an earlier release.
          fetch-depth: 0
      # The checkout belongs to another user than that of the container.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - uses: taiki-e/install-action@nextest
      - run: rustup component add clippy rustfmt
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: tests/run --all

  minimum-rust:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: tests/tools/minimum-rust
