name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yaml

  # This job runs third-party packages, so it has no permission to sign or publish.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          # The release check compares this commit with those that the tests ran on.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: '1.27'
          cache: false
      - name: The tag is the version of package.json
        run: test "$GITHUB_REF_NAME" = "v$(jq -r .version package.json)"
      - name: Every test file has passed at this version
        run: npm run release -- --check
      - name: The changelog describes this version
        run: node scripts/release-notes.ts "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/" >"$RUNNER_TEMP/notes.md"
      - run: npm run release -- --runtimes
      # A third party packs Node.js for npm.
      - name: Node.js matches its project's signed checksums
        shell: bash
        working-directory: ${{ runner.temp }}
        run: |
          curl -fsSLO https://github.com/nodejs/release-keys/raw/HEAD/gpg/pubring.kbx
          for arch in x64 arm64; do
            mkdir "$arch"
            tar -xzf "$GITHUB_WORKSPACE"/dist/colonnade-runtime-*-linux-"$arch".tar.gz -C "$arch"
            version=$(basename "$arch"/node-* | cut -d - -f 2)
            official=node-v$version-linux-$arch
            for file in SHASUMS256.txt SHASUMS256.txt.sig "$official.tar.gz"; do
              curl -fsSLO "https://nodejs.org/dist/v$version/$file"
            done
            gpgv --keyring ./pubring.kbx SHASUMS256.txt.sig SHASUMS256.txt
            grep -F " $official.tar.gz" SHASUMS256.txt | sha256sum --check
            tar -xzOf "$official.tar.gz" "$official/bin/node" | cmp - "$arch/node-$version/bin/node"
          done
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: dist
          path: dist
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: notes
          path: ${{ runner.temp }}/notes.md

  publish:
    needs: [ci, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: dist
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: notes
          path: ${{ runner.temp }}/notes
      - run: sha256sum --check SHA256SUMS
      - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
        with:
          subject-checksums: SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" ./* --verify-tag --notes-file "$RUNNER_TEMP/notes/notes.md"
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
