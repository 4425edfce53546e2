name: set-up
description: Prepares a container of the image `rust` for tests/run, with a cache of the compiled dependencies.

inputs:
  cache:
    description: The name of the cache. Jobs that build different profiles need different ones.
    required: true

runs:
  using: composite
  steps:
    # The checkout belongs to another user than that of the container.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v2
    - uses: taiki-e/install-action@v2
      with:
        tool: nextest
    - uses: Swatinem/rust-cache@v2
      with:
        key: ${{ inputs.cache }}
        save-if: ${{ github.ref == 'refs/heads/main' }}
    # The cache empties the folders of the servers and packages in target. The scripts must not find their remains.
    - run: |
        mkdir -p target
        find target -mindepth 1 -maxdepth 1 -type d ! -name debug ! -name long-tests ! -name upgrade -exec rm -rf {} +
      shell: bash
