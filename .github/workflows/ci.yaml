name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    container:
      image: mambaorg/micromamba:2-debian12
      # Tests create namespaces, and need a first process that reaps their children.
      options: --privileged --init --user root
    env:
      XDG_CACHE_HOME: /var/cache/ci
    steps:
      # Without git, the next step downloads an archive, and the upgrade tests find no earlier commit.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: |
            /var/cache/ci/ccache
            /var/cache/ci/rempart/tools
            /var/cache/ci/rempart/tidy
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs
          path: build/test-logs
