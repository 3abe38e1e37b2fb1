name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *" # the deep checks of `.ci/run --all` with new seeds, and the mutation score
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest] # the job `ci` covers Linux
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      - run: deno task test

  # The other jobs use the offline stand-ins in tests/std.
  std:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      - run: deno task test:std

  # The HTTP server uses an undocumented function of Deno, so a change must be noticed before users meet it.
  latest-deno:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: latest
      - run: deno task test

  mutation:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      - run: deno task mutate
      - run: deno task explore:forming

  list:
    runs-on: ubuntu-latest
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "steps=$(bash .ci/run --jobs)" >>"$GITHUB_OUTPUT"

  ci:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    env:
      IS_CHANGE: ${{ github.event_name == 'pull_request' || (github.event_name == 'push' && github.ref_type == 'branch') }}
    # .ci/run installs Debian packages, and some tests create network namespaces and mounts.
    container:
      image: node:20-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests run earlier releases, and the mutants are selected by a diff
          persist-credentials: false
      - if: matrix.step == 'long' # it vets the adapters for `fuzz`
        uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - name: Prepare the container
        run: |
          git config --global --add safe.directory '*'
          apt-get update -qq
          apt-get install -y -qq python3-venv
      - run: >-
          bash .ci/run ${{ matrix.step }}
          ${{ env.IS_CHANGE != 'true' && '--all' || '' }}
          ${{ github.event_name == 'schedule' && '--seed=new' || '' }}
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
