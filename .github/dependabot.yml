# Proposes updates of dependencies. Compatible ones of a kind share a pull request.
version: 2

updates:
  - package-ecosystem: cargo
    directory: /
    schedule:
      interval: weekly
    commit-message:
      prefix: deps
    groups:
      crates:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/set-up]
    schedule:
      interval: monthly
    commit-message:
      prefix: ci
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: docker
    directory: /deploy
    schedule:
      interval: weekly
    commit-message:
      prefix: deploy

  - package-ecosystem: npm
    directories: [/tests/node, /tests/lint, /tests/clients, /tests/zoo/node]
    schedule:
      interval: monthly
    commit-message:
      prefix: tests
    groups:
      packages:
        update-types: [minor, patch]
