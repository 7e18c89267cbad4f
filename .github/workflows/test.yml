name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 6" # Weekly; nothing special in this time.
  workflow_dispatch:
    inputs:
      release:
        description: Run all tests of a release
        type: boolean

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # No job keeps build/passed, so each runs all steps of its list.
        command: >-
          ${{ fromJSON(
          inputs.release && '[".ci/run", "./dev test release", "./dev test interop", "./dev soak"]'
          || github.event_name == 'schedule' && '["./dev test interop", "./dev soak"]'
          || '[".ci/run"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.command == '.ci/run' && 90 || 360 }}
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
      - if: startsWith(matrix.command, './dev test')
        uses: actions/setup-go@v7
        with:
          go-version-file: tests/clients/grpc-go/go.mod
          cache: false
      - run: ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ strategy.job-index }}
          path: build/log
