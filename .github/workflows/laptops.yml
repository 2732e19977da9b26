# Runs the README's two commands on the systems that students have, and the tests of what differs between them.
name: laptops
# Started by hand: a copy with solutions is private, and there GitHub charges for these minutes.
on: workflow_dispatch
permissions:
  contents: read
jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - run: cargo lab demo
      - run: cargo test-quick
      - run: cargo test --test os
      - run: cargo test --test harness every_test_gets_its_verdict
