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

# A new push to a pull request cancels its earlier run. Each push to main gets its own result.
concurrency:
  group: test-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

env:
  IS_CHANGE: ${{ github.event_name == 'pull_request' || (github.event_name == 'push' && github.ref_type == 'branch') }}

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

  # The job `ci` uses the offline stand-ins in tests/std.
  std:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests run earlier releases
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      - run: deno task test:std
        env:
          RAFTFOLD_TIERS: quick,landing

  # A change to the internals in docs/maintainers/runtime-internals.md must be noticed before users meet it.
  latest-runtimes:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: latest
      - uses: actions/setup-node@v5
        with:
          node-version: latest
      - uses: oven-sh/setup-bun@v2
        with:
          bun-version: latest
      - run: bash .ci/internals
      - if: ${{ !cancelled() }}
        run: deno task test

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

  # Docker, kind and kubectl are part of the runner's image.
  deploy:
    name: deploy (${{ matrix.part }})
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part: [compose, statefulset, deployment]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      - if: matrix.part != 'compose'
        run: |
          kind create cluster --config tests/deploy/guides/kind.yaml
          kubectl --context kind-kind wait --for=condition=Ready nodes --all --timeout=5m
      - run: deno task test:deploy --context kind-kind --load "kind load docker-image" ${{ matrix.part }}

  list:
    runs-on: ubuntu-latest
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "steps=$(bash .ci/run --jobs ${{ env.IS_CHANGE != 'true' && '--all' || '' }})" >>"$GITHUB_OUTPUT"

  ci:
    name: ${{ matrix.step }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # .ci/run installs Debian packages, and some tests create network namespaces and mounts.
    container:
      image: node:20-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests run earlier releases
          persist-credentials: false
      - if: startsWith(matrix.step, 'long') # it vets the adapters for `fuzz`
        uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - name: Prepare the container
        run: |
          git config --global --add safe.directory '*'
          apt-get update -qq
          apt-get install -y -qq python3-venv
      # Between releases, the committed build may be stale. A tag gets no such help.
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: npx -y deno@2.9.6 run --lock --frozen -A effects/debugger/viewer/build.ts
      - run: >-
          bash .ci/run ${{ matrix.step }}
          ${{ env.IS_CHANGE != 'true' && '--all' || '' }}
          ${{ github.event_name == 'schedule' && '--seed=new' || '' }}
