# Runs make as root on Debian 12. Lab hosts are namespaces, so the container must be privileged.
name: make
on:
  workflow_call:
    inputs:
      target: {type: string, required: true}
      part: {type: string}
permissions:
  contents: read
jobs:
  make:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --cgroupns=host
      volumes:
        - /tmp # an engine cannot keep its data on the container's overlay
        - /var/lib/docker
        - /lib/modules:/lib/modules:ro
    env:
      # The checkout belongs to the runner's user.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests and the API check need the releases
          persist-credentials: false
      # The runner mounts its own engine's socket. Without it, make starts the engine that the tests expect.
      - run: umount /var/run/docker.sock && rm /var/run/docker.sock
      - run: make "$TARGET"
        env:
          TARGET: ${{ inputs.target }}
          PART: ${{ inputs.part }}
          SHOAL_STRICT: 1
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: logs-${{ inputs.target }}-${{ inputs.part }}
          path: |
            bin/*.json
            bin/test-logs
