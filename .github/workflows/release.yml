# For a tag such as v0.2.0: runs CI, makes the release, and attaches its files to a draft, which a maintainer publishes.
# docs/maintainers/make-a-release.md describes the secret and the variable.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  build:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    environment: release
    # The same commit gives the same bytes on the same release of Debian.
    container: node:20-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: apt-get update -qq && ./skein setup
      - name: Get the Debian packages of the previous release, so that hosts can go back to it
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          apt-get install -y -qq gh
          previous=$(gh release list --repo "$GITHUB_REPOSITORY" --exclude-drafts --limit 1 | cut -f 3)
          [ -z "$previous" ] || gh release download "$previous" --repo "$GITHUB_REPOSITORY" --pattern "skein_${previous#v}_*.deb" --dir out
      - name: Make the release
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
          DOWNLOAD_URL: ${{ vars.DOWNLOAD_URL }}
        run: |
          printenv SIGNING_KEY | gpg --batch --import
          key=$(gpg --with-colons --list-secret-keys | awk -F: '/^fpr/ { print $10; exit }')
          ./skein release out --key "$key" --url "$DOWNLOAD_URL"
      - name: Check that the tag is the version of package.json
        run: test -e "out/skein-${GITHUB_REF_NAME#v}.tgz"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: out

  # Only this job may write to the repository, and it runs none of its code.
  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: out
      - env:
          GH_TOKEN: ${{ github.token }}
        run: >-
          gh release create "$GITHUB_REF_NAME" out/* --repo "$GITHUB_REPOSITORY"
          --draft --verify-tag --title "Skein ${GITHUB_REF_NAME#v}" --notes 'See CHANGELOG.md.'
