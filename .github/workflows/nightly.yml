name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  todays-part:
    uses: ./.github/workflows/make.yml
    with: {target: nightly}
  # CI only freezes the hosts of databases. This part cuts their power.
  power-cuts:
    uses: ./.github/workflows/make.yml
    with: {target: test-full, part: observer}
  vulnerabilities:
    uses: ./.github/workflows/make.yml
    with: {target: vuln}
