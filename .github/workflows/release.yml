# Publishes the binaries, the chart, the image and the crates of a tag such as v1.2.3. This workflow has not run on GitHub.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  # All tiers, on the commit of the tag. Every other job waits for them.
  test:
    uses: ./.github/workflows/test.yml

  build:
    needs: test
    runs-on: ubuntu-24.04
    # Binaries that are linked on the runner itself would need its newer glibc.
    container: rust:1-bookworm
    timeout-minutes: 120
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      # The checkout belongs to another user than that of the container.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-auditable
      - run: deploy/install-arm64-compiler
      - run: >-
          deploy/release "$GITHUB_REF_NAME" --registry "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" --glibc 2.34
          --target x86_64-unknown-linux-gnu --target aarch64-unknown-linux-gnu
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: target/release-*/*

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: target
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: deploy/publish "$GITHUB_REF_NAME" "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
        env:
          GH_TOKEN: ${{ github.token }}

  crates:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
      - run: deploy/publish-crates
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
