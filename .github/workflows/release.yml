# Publishes a version when its tag arrives. CONTRIBUTING.md, "Releasing", tells how one is made.
name: Release
on:
  push:
    tags: ['v*']
jobs:
  check:
    uses: ./.github/workflows/ci.yml
    permissions:
      contents: read
  full:
    uses: ./.github/workflows/full.yml
    permissions:
      contents: read
  publish:
    needs: [check, full]
    runs-on: ubuntu-latest
    permissions:
      # For the notes of the release.
      contents: write
      # By it the registry knows this workflow, and where packages were built: no token is kept here.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - run: npm ci
      - run: npx lerna publish from-git --yes
      - run: node packages/prepare-release.js notes | gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file -
        env:
          GH_TOKEN: ${{ github.token }}
