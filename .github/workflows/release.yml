# Publishes the binaries, the chart and the image of a tag such as v1.2.3. This workflow has not run on GitHub.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write
  packages: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-auditable
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: deploy/install-arm64-compiler
      - run: deploy/release "$GITHUB_REF_NAME" --target x86_64-unknown-linux-gnu --target aarch64-unknown-linux-gnu
      - run: deploy/publish "$GITHUB_REF_NAME" "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
        env:
          GH_TOKEN: ${{ github.token }}
