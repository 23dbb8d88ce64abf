# Builds and tests the project on Debian 12. Set the repository variable TROUPE_GIT to Troupe's clone URL.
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
          git clone --depth 1 "${TROUPE_GIT:?set this repository variable to the clone URL of Troupe}" /opt/troupe
          . /opt/troupe/tools/dev/lib/build.bash
          install_packages
          configure -DTROUPE_TESTS=OFF -DTROUPE_EXAMPLES=OFF
          build
          cmake --install /opt/troupe/build/release
      - uses: actions/checkout@v4
      - run: cmake -B build && cmake --build build
      - run: ctest --test-dir build --output-on-failure
      - run: troupe up . && troupe chaos chaos.toml && troupe down
