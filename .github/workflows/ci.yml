name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    name: Linter, types, tests and evidence
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the number of commits chooses the shard of long tests
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "17"
      - name: Install what .ci/run can install only as root
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends spin redis-server
      - name: Keep the gallery's cache, in which each run records its own inputs
        uses: actions/cache@v6
        with:
          path: build/gallery
          key: gallery-${{ github.sha }}
          restore-keys: gallery-
      - run: .ci/run

  sweep:
    name: Sweep, shard ${{ matrix.shard }} of 6
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # a test compares with the latest release
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "17"
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends spin redis-server
      - name: Install RabbitMQ without starting it, since the test starts its own on loopback
        run: |
          printf '#!/bin/sh\nexit 101\n' | sudo install -m 755 /dev/stdin /usr/sbin/policy-rc.d
          sudo apt-get install -y --no-install-recommends rabbitmq-server
      - run: python -m venv .venv && .venv/bin/pip install -c .ci/constraints.txt -e '.[test,docs]'
      - run: .venv/bin/python .ci/release.py --shard ${{ matrix.shard }}/6
        env:
          # Each week draws other cases of the generated tests.
          PRECEDE_TEST_SEED: ${{ github.run_number }}

  smoke:
    name: Main commands on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "17"
      - run: python -m pip install .
      - run: python .ci/smoke.py
