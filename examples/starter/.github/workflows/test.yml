# Builds and tests on Debian 12. Set the repository's variable TROUPE_GIT to where you clone Troupe from.
name: test
on: [push, pull_request]
jobs:
  test:
    runs-on: ubuntu-latest
    container: debian:12
    defaults:
      run:
        shell: bash
    steps:
      - name: Install Troupe
        env:
          TROUPE_GIT: ${{ vars.TROUPE_GIT }}
        run: |
          apt-get update && apt-get install -y git
          git clone --depth 1 "${TROUPE_GIT:?set this variable of the repository}" /opt/troupe
          . /opt/troupe/tools/lib/build.bash
          install_packages
          configure -DTROUPE_TESTS=OFF -DTROUPE_EXAMPLES=OFF
          build
          cmake --install /opt/troupe/build/release
      - uses: actions/checkout@v4
      - run: cmake -B build && cmake --build build
      - run: ctest --test-dir build --output-on-failure
      - run: troupe up . && troupe chaos chaos.toml && troupe down
