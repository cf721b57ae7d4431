name: CI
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
    strategy:
      fail-fast: false
      matrix:
        part: [test, lint, engine, cluster, network, service, stack, observer, volume, upgrade, clients]
    uses: ./.github/workflows/make.yml
    with:
      target: ci
      part: ${{ matrix.part }}
  other-systems:
    uses: ./.github/workflows/make.yml
    with: {target: cross}
