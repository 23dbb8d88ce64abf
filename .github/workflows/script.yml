# Runs one of the scripts in .ci as root in a Debian container. The other workflows call this one.
#
# These workflows pass actionlint (.ci/release workflows), but have not yet run on GitHub. See .github/RELEASING.md.
name: script
on:
  workflow_call:
    inputs:
      command:
        description: The script and its arguments
        type: string
        required: true
      name:
        description: The name of the job's compiler cache and of its logs
        type: string
        required: true
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-24.04
    # The scripts limit each stage. This limit is longer, so that they can report which stage has timed out.
    timeout-minutes: 180
    container:
      image: debian:12
      # The tests create namespaces, mounts and chroots. They also leave orphans for an init process to reap.
      # A kubelet needs cgroup controllers, which the container's own cgroup cannot pass on.
      options: --privileged --init --cgroupns=${{ inputs.name == 'kubernetes' && 'host' || 'private' }}
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 1G
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Allow user namespaces for the tests that do not run as root
        run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns || true
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # The checks compare the tree with the commits of the releases.
      # The scripts use micromamba for the test tools that Debian lacks.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - uses: actions/cache@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache/${{ inputs.name }}/${{ github.sha }}
          restore-keys: ccache/${{ inputs.name }}/
      - name: Run ${{ inputs.command }}
        env:
          COMMAND: ${{ inputs.command }}
        run: bash -c "$COMMAND"
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.name }}
          path: |
            build/ci/*.log
            build/fuzz/findings
            build/kubernetes/logs
            build/packages/*.deb
            build/release/soak-*
          retention-days: 14
