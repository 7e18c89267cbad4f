name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      release:
        description: Run all tests of a release
        type: boolean

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.release && 360 || 90 }}
    container:
      image: debian:12
      # The tests make network and mount namespaces, and need an init that reaps orphans.
      options: --privileged --init
    env:
      LANG: C.UTF-8
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The steps upgrades and frameworks take the latest release from git.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run
      - if: inputs.release
        uses: actions/setup-go@v7
        with:
          go-version-file: tests/clients/grpc-go/go.mod
          cache: false
      - if: inputs.release
        run: ./dev test release
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: build/log
