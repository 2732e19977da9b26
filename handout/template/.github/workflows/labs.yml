# Runs the graded tests when you start it from the Actions tab: each run compiles the checker, which would use up a course's minutes if
# every push did it. Private repositories only: your solution is your own.
name: labs
on: workflow_dispatch
permissions:
  contents: read
jobs:
  run-autograding-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      # The labs, with tests of your own. The libraries under them were tested before you got them.
      - name: tests
        run: >
          cargo test --locked --no-fail-fast --workspace --exclude 'everyorder-*' --exclude 'etcd*' --exclude testkit
          --exclude paxoskit --exclude raftkit --exclude shardkit --exclude storekit --exclude allocator --exclude coverage
          --exclude dataflow --exclude format --exclude prove --exclude prover --exclude relocation --exclude renamed
          --exclude student --exclude viewer --exclude paxossuites --exclude raftsuites
      - name: points
        if: always()
        run: |
          { echo '```'; cargo --quiet lab submit --out target/submission.zip 2>&1 || true; echo '```'; } >> "$GITHUB_STEP_SUMMARY"
      - name: points as an annotation
        if: always()
        run: |
          { cat target/grades/*/results.jsonl || true; } | jq --slurp --raw-output '
            "::notice title=Points::\(map(.earned) | add // 0) of \(map(select(.record == "run").points) | add // 0). Your grade comes from the course staff."'
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: results
          path: |
            target/grades
            target/traces
          if-no-files-found: ignore
