# Runs .ci/run for every change.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  ci:
    uses: ./.github/workflows/script.yml
    with:
      name: ci
      command: .ci/run
