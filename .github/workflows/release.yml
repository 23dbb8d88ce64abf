# Runs each stage of .ci/release as its own job: every week, for a release tag, and on request. It publishes nothing.
# It omits the stage `caf_1`, because no package source has that version of CAF.
name: release
on:
  schedule:
    - cron: "17 2 * * 6"
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: .ci/release --list | grep -vx caf_1 | jq -Rnr '"stages=\([inputs])"' >>"$GITHUB_OUTPUT"
  stage:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    uses: ./.github/workflows/script.yml
    with:
      name: ${{ matrix.stage }}
      command: .ci/release ${{ matrix.stage }}
