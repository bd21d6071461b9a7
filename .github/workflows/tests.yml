# Runs the short tests on Linux, macOS and Windows.
#
# This workflow has never run, because the project is not hosted on GitHub. It has only been checked with actionlint.
# Expect failures on macOS and Windows at first: some tests use signals, /proc or Unix programs.
name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    name: ${{ matrix.os }}, Node ${{ matrix.node }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        node: [20, 24]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - name: Install and build
        run: npm ci
      # With CI set, a test fails if Chromium, PostgreSQL or another program is missing. Without it, the test is skipped and
      # says why. On Windows this step is Git's bash, but npm still runs its scripts in cmd.exe.
      - name: Run the short tests
        shell: bash
        run: |
          unset CI
          npm test -- --short
