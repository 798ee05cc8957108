# Publishes a version when its tag is pushed. See "Releasing" in CONTRIBUTING.md.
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
      # Needed to create the GitHub release with its notes.
      contents: write
      # Needed for npm's trusted publishing and provenance, so that no npm token is stored.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - run: npm run lerna -- publish from-git --yes
      - run: node scripts/prepare-release.js notes | gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file -
        env:
          GH_TOKEN: ${{ github.token }}
